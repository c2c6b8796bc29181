package command

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"testing"
)

func TestBitCommandsAgreeWithSingleBytes(t *testing.T) {
	r, n := rand.New(rand.NewPCG(2, 3)), newTestNode()
	for range 200 {
		var padded [2][300]byte
		var lengths [2]int
		for i, key := range []string{"{k}a", "{k}b"} {
			lengths[i] = 1 + r.IntN(len(padded[i]))
			for at := range lengths[i] {
				padded[i][at] = byte(r.Uint32())
			}
			n.do([]byte("SET"), []byte(key), padded[i][:lengths[i]])
		}
		for i, operator := range []string{"AND", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "NOT"} {
			sources, want, count := "{k}a {k}b", make([]byte, max(lengths[0], lengths[1])), 0
			if operator == "NOT" {
				sources, want = "{k}a", want[:lengths[0]]
			}
			for at := range want {
				a, b := padded[0][at], padded[1][at]
				want[at] = []byte{a & b, a | b, a ^ b, a &^ b, b &^ a, a & b, ^a}[i]
				count += bits.OnesCount8(want[at])
			}
			n.runf(t, "BITOP %s {k}c %s", operator, sources)
			if got := n.value("{k}c").Append(nil); !bytes.Equal(got, want) {
				t.Fatalf("%s gives %x, want %x", operator, got, want)
			}
			if got := n.run("BITCOUNT {k}c"); got != replyInt(int64(count)) {
				t.Fatalf("%x has %q bits, want %d", want, got, count)
			}
		}
	}
}
