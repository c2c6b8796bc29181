package core

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The test compares the bytes of HyperLogLogs after random commands: sparse, dense, and during the
// conversion.
func TestHyperLogLogsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	keys := []string{"{t}1", "{t}2", "{t}3"}
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "FLUSHALL")
		r.both(1, "CONFIG", "SET", "hll-sparse-max-bytes", rapid.SampledFrom([]string{"3000", "100", "0", "16kb"}).Draw(t, "sparse"))
		drawnKey := rapid.SampledFrom(keys)
		for range rapid.IntRange(1, 30).Draw(t, "commands") {
			words := []string{rapid.SampledFrom([]string{"PFADD", "PFADD", "PFADD", "PFCOUNT", "PFMERGE", "PFDEBUG"}).Draw(t, "command")}
			switch words[0] {
			case "PFADD":
				words = append(words, drawnKey.Draw(t, "key"))
				first := rapid.IntRange(0, 3000).Draw(t, "first")
				for i := range rapid.SampledFrom([]int{0, 1, 3, 50, 1000}).Draw(t, "count") {
					words = append(words, fmt.Sprint("element ", first+i))
				}
			case "PFDEBUG":
				words = append(words, rapid.SampledFrom([]string{"GETREG", "decode", "Encoding", "todense", "other"}).Draw(t, "word"), drawnKey.Draw(t, "key"))
			default:
				words = append(words, rapid.SliceOfN(drawnKey, 1, 3).Draw(t, "keys")...)
			}
			if node, redis := r.both(1, words...); node != redis {
				t.Fatalf("%.100q\n node %.600q\nredis %.600q", words, node, redis)
			}
			for _, key := range keys {
				if node, redis := r.both(1, "GET", key); node != redis {
					t.Fatalf("%s after %.100q\n node %.2000q\nredis %.2000q", key, words, node, redis)
				}
			}
		}
	})
}

// Both servers get strings that are not HyperLogLogs or have the wrong number of registers.
func TestCorruptHyperLogLogsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	header := "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80"
	for _, value := range []string{
		"", "HYLL", "12345", header, header + "\x7f\xff", header + "\x7f", header + "\x7f\xfe", header + "\x7f\xff\x00", header + "\x7f\xfe\x83",
		"HYLL\x00" + header[5:], "HYLL\x02" + header[5:] + "\x7f\xff", "hyll" + header[4:] + "\x7f\xff",
		"HYLL\x00" + header[5:] + strings.Repeat("\x41\x10\x04", 4096), "HYLL\x00" + header[5:] + strings.Repeat("\xff", 12288),
		"HYLL\x00" + header[5:] + strings.Repeat("\xff", 12287), "HYLL\x00" + header[5:] + strings.Repeat("\xff", 12289),
	} {
		for _, command := range []string{"PFCOUNT {t}1", "PFCOUNT {t}1 {t}2", "PFMERGE {t}2 {t}1", "PFDEBUG GETREG {t}1"} {
			r.both(1, "DEL", "{t}2")
			r.both(1, "SET", "{t}1", value)
			node, redis := r.both(1, strings.Fields(command)...)
			if node != redis {
				t.Errorf("%.40q: %s\n node %.100q\nredis %.100q", value, command, node, redis)
			}
		}
	}
}
