package command

import (
	"fmt"
	"testing"
)

// BenchmarkCollections runs commands on collections of a million elements, without the node's
// checks.
func BenchmarkCollections(b *testing.B) {
	n := newTestNode()
	for i := 0; i < 1_000_000; i += 100 {
		hash, list, sorted := [][]byte{[]byte("HSET"), []byte("h")}, [][]byte{[]byte("RPUSH"), []byte("l")}, [][]byte{[]byte("ZADD"), []byte("z")}
		for j := i; j < i+100; j++ {
			element := fmt.Appendf(nil, "e:%012d", j*611953%1_000_000)
			hash, list = append(hash, element, []byte("v:123456789")), append(list, element)
			sorted = append(sorted, fmt.Append(nil, j), element)
		}
		n.do(hash...)
		n.do(list...)
		n.do(sorted...)
		n.log = n.log[:0]
	}
	for name, line := range map[string][]string{
		"hget": {"HGET", "h", ""}, "hset": {"HSET", "h", "", "v:987654321"}, "zscore": {"ZSCORE", "z", ""},
		"zrange 10": {"ZRANGE", "z", "500000", "500009"}, "lrange 100": {"LRANGE", "l", "0", "99"}, "lpush": {"LPUSH", "l", ""},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var args [][]byte
			for _, word := range line {
				args = append(args, []byte(word))
			}
			element := []byte("e:000000000000")
			for i := range args {
				if len(args[i]) == 0 {
					args[i] = element
				}
			}
			for i := range b.N {
				number := i * 7919 % 1_000_000
				for place := 13; place > 7; place-- {
					element[place] = byte('0' + number%10)
					number /= 10
				}
				n.do(args...)
				n.log = n.log[:0]
			}
		})
	}
}

// BenchmarkLargeAtOnce runs commands that process a million elements at once.
func BenchmarkLargeAtOnce(b *testing.B) {
	for _, prepared := range []struct{ name, fill, act string }{
		{"copy hash", "HSET h", "COPY h {h}"}, {"copy list", "RPUSH h", "COPY h {h}"}, {"copy stream", "XADD h * f", "COPY h {h}"},
		{"ltrim", "RPUSH h", "LTRIM h 999000 -1"}, {"xtrim", "XADD h * f", "XTRIM h MAXLEN 1000"}, {"del stream", "XADD h * f", "DEL h"},
	} {
		b.Run(prepared.name, func(b *testing.B) {
			for range b.N {
				b.StopTimer()
				n := newTestNode()
				for i := range 1_000_000 {
					line := fmt.Sprintf("%s element%d", prepared.fill, i)
					if prepared.fill == "HSET h" {
						line += " value"
					}
					n.run(line)
					n.log = n.log[:0]
				}
				b.StartTimer()
				n.run(prepared.act)
			}
		})
	}
}
