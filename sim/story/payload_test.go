package story

import "testing"

func TestPayloadsAreShownAsTextOrProtobuf(t *testing.T) {
	const fields = "\x08\x03\x3a\x06\x10\x01\x22\x02hi"
	for data, want := range map[string]string{
		"ping 7\n":                  "ping 7",
		fields:                      "{1:3 7:{2:1 4:hi}}",
		"\x00\x00\x00\x0a" + fields: "{1:3 7:{2:1 4:hi}}", // a message of package sim/message
		"\x08\x03\x3a\x07\x10":      `"\b\x03:\a\x10"`,
		"\x1b[2J":                   `"\x1b[2J"`,
		"\x00\x00\x00\x02\x1e\x15\x00\x00\x00\x02ok": "ok",
	} {
		if got := (payloadFormat{isProtobuf: true}).text(&message{data: []byte(data)}); got != want {
			t.Errorf("%q is shown as %s, want %s", data, got, want)
		}
	}
}

func TestAnotherBinaryFormatIsNotTakenForProtobuf(t *testing.T) {
	if guessFormat([]*message{{data: []byte{8, 1}}, {data: []byte{7, 1}}}).isProtobuf {
		t.Error("one valid message of two is enough")
	}
}
