package command

import (
	"bytes"
	"fmt"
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

func TestBitopOneSpansBlocks(t *testing.T) {
	r, n := rand.New(rand.NewPCG(4, 5)), newTestNode()
	sources := [][]byte{make([]byte, 9000), []byte("12345"), make([]byte, 30_001), []byte("678"), make([]byte, 16<<10)}
	want, repeated, keys := make([]byte, 30_001), make([]byte, 30_001), ""
	for i, source := range sources {
		for at := range source {
			if len(source) > 5 { // the others are stored as integers
				source[at] = byte(r.Uint32())
			}
			repeated[at] |= want[at] & source[at]
			want[at] = (want[at] | source[at]) &^ repeated[at]
		}
		key := fmt.Sprint("{k}", i)
		n.do([]byte("SET"), []byte(key), source)
		keys += " " + key
	}
	n.runf(t, "BITOP ONE {k}one%s {k}absent", keys)
	if got := n.value("{k}one").Append(nil); !bytes.Equal(got, want) {
		t.Fatal("the result differs from that of single bytes")
	}
}

// BenchmarkBitmaps runs the commands that read whole bitmaps.
func BenchmarkBitmaps(b *testing.B) {
	for _, size := range []int{160, 32_000, 320_000, 3_000_000} {
		n := newTestNode()
		for _, key := range []string{"{k}a", "{k}b"} {
			n.do([]byte("SET"), []byte(key), bytes.Repeat([]byte("0123456789"), size/10))
		}
		for _, row := range []struct{ name, command string }{
			{"BITCOUNT", "BITCOUNT {k}a"},
			{"AND", "BITOP AND {k}c {k}a {k}b"},
			{"ONE", "BITOP ONE {k}c {k}a {k}b {k}a"},
		} {
			b.Run(fmt.Sprint(row.name, "/", size), func(b *testing.B) {
				args := bytes.Fields([]byte(row.command))
				b.ReportAllocs()
				for b.Loop() {
					if reply := n.do(args...); reply[0] == '-' {
						b.Fatalf("%s", reply)
					}
					n.log = n.log[:0]
				}
			})
		}
	}
}
