package migration

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Messages survive a round trip, and no other bytes decode.
func FuzzMessages(f *testing.F) {
	for _, m := range []message{
		{kind: messageData, name: topology.MigrationName{1}, attempt: 2, offset: 300, data: []byte("abc")},
		{kind: messageState, name: topology.MigrationName{1}, attempt: 2, offset: 300, flags: flagReady},
		{kind: messageManifest, name: topology.MigrationName{1}, attempt: 2, offset: 300, data: []byte("abc")},
		{kind: messageManifestAck, name: topology.MigrationName{1}, attempt: 2, offset: 300, flags: flagAgain},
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

// The same holds for the messages of a key lookup.
func FuzzKeyLookups(f *testing.F) {
	f.Add((&lookupRequest{number: 1, boot: 300, openVersion: 7, slot: 5, keyPrefix: prefixOf([]byte("key"))}).append(nil))
	f.Add((&lookupReply{number: 1, boot: 300, result: slotEmpty}).append(nil))
	f.Fuzz(func(t *testing.T, payload []byte) {
		reader := wire.NewReader(payload)
		var again []byte
		var err error
		switch reader.Uint8() {
		case messageLookup:
			var m lookupRequest
			m, err = decodeLookupRequest(&reader)
			again = m.append(nil)
		case messageLookupReply:
			var m lookupReply
			m, err = decodeLookupReply(&reader)
			again = m.append(nil)
		default:
			return
		}
		if err == nil && !bytes.Equal(again, payload) {
			t.Errorf("%x is read as %x", payload, again)
		}
	})
}

// Acknowledged bytes are not sent again, and the rest are unchanged.
func TestAStreamResumesAtTheAcknowledgedOffset(t *testing.T) {
	var o outbound
	o.begin(itemMutations)
	o.bytes = append(o.bytes, "first"...)
	o.begin(itemPagesEnd)
	o.begin(itemMutations)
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
		t.Error("an impossible acknowledgement was accepted")
	}
}
