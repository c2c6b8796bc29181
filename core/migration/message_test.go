package migration

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// What a message says is read again, and nothing else is taken for one.
func FuzzMessages(f *testing.F) {
	for _, m := range []message{
		{kind: messageData, name: topology.MigrationName{1}, attempt: 2, offset: 300, data: []byte("abc")},
		{kind: messageState, name: topology.MigrationName{1}, attempt: 2, offset: 300, flags: flagReady},
		{kind: messageManifest, name: topology.MigrationName{1}, attempt: 2, offset: 300, data: []byte("abc")},
		{kind: messageReceipt, name: topology.MigrationName{1}, attempt: 2, offset: 300, flags: flagAgain},
	} {
		f.Add(m.append(nil))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		m, err := decodeMessage(payload)
		if err == nil && !bytes.Equal(m.append(nil), payload) {
			t.Errorf("%x is read as %+v", payload, m)
		}
	})
}

// So is what two nodes say of where a key is.
func FuzzWhereabouts(f *testing.F) {
	f.Add((&inquiryMessage{number: 1, boot: 300, mark: 7, slot: 5, subject: subjectOf([]byte("key"))}).append(nil))
	f.Add((&findingMessage{number: 1, boot: 300, finding: vacant}).append(nil))
	f.Fuzz(func(t *testing.T, payload []byte) {
		reader := wire.NewReader(payload)
		var again []byte
		var err error
		switch reader.Uint8() {
		case messageInquiry:
			var m inquiryMessage
			m, err = decodeInquiry(&reader)
			again = m.append(nil)
		case messageFinding:
			var m findingMessage
			m, err = decodeFinding(&reader)
			again = m.append(nil)
		default:
			return
		}
		if err == nil && !bytes.Equal(again, payload) {
			t.Errorf("%x is read as %x", payload, again)
		}
	})
}

// Whatever the target has is not sent again, and the rest stays as it is.
func TestAStreamGoesOnWhereItWasHeard(t *testing.T) {
	var o outbound
	o.begin(itemEffects)
	o.bytes = append(o.bytes, "first"...)
	o.begin(itemPagesEnd)
	o.begin(itemEffects)
	whole := bytes.Clone(o.bytes)
	o.sent = 8
	if !o.received(7) || o.acknowledged != 7 || o.sent != 1 {
		t.Fatalf("%+v", o)
	}
	o.bytes = append(o.bytes, "second"...)
	o.end()
	whole = append(whole, "second"...)
	whole[len(whole)-len("second")-1] = byte(len("second"))
	if !bytes.Equal(o.bytes, whole[7:]) {
		t.Errorf("%q, want %q", o.bytes, whole[7:])
	}
	if o.received(6) || o.received(1000) {
		t.Error("it takes what cannot be")
	}
}
