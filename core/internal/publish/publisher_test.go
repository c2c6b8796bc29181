package publish

import (
	"bytes"
	"testing"
)

func FuzzDecodePublished(f *testing.F) {
	f.Add((&published{shard: true, channel: []byte("news"), message: []byte("hello")}).append(nil))
	f.Add([]byte{})
	f.Add([]byte{2, 0})
	f.Fuzz(func(t *testing.T, payload []byte) {
		p, err := decodePublished(payload)
		if err == nil && !bytes.Equal(p.append(nil), payload) {
			t.Fatalf("%x is read as %+v", payload, p)
		}
	})
}
