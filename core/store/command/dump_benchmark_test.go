package command

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// BenchmarkPayloads runs DUMP and RESTORE on values of each type and of three sizes.
func BenchmarkPayloads(b *testing.B) {
	for _, data := range []struct{ name, fill string }{
		{"string", "APPEND k 0123456789abcdef"},
		{"list", "RPUSH k #"},
		{"texts", "RPUSH k e:#"},
		{"set", "SADD k e:#"},
		{"hash", "HSET k e:# #"},
		{"expiring", "HSETEX k EX 1000# FIELDS 1 e:# #"},
		{"sorted", "ZADD k # e:#"},
		{"stream", "XADD k #-1 number # text some-text"},
	} {
		for _, size := range []int{10, 2_000, 20_000} {
			b.Run(fmt.Sprint(data.name, "/", size), func(b *testing.B) {
				n := newTestNode()
				for i := range size {
					n.run(strings.ReplaceAll(data.fill, "#", fmt.Sprint(i)))
				}
				dump, restore := bytes.Fields([]byte("DUMP k")), bytes.Fields([]byte("RESTORE r 0 payload REPLACE"))
				_, payload, _ := bytes.Cut(n.do(dump...), []byte("\r\n"))
				restore[3] = bytes.Clone(payload[:len(payload)-2])
				for _, args := range [][][]byte{dump, restore} {
					b.Run(string(args[0]), func(b *testing.B) {
						b.ReportAllocs()
						for b.Loop() {
							if reply := n.do(args...); reply[0] == '-' {
								b.Fatalf("%s", reply)
							}
							n.log = n.log[:0]
						}
					})
				}
			})
		}
	}
}
