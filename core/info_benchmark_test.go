package core

import (
	"fmt"
	"testing"
)

// BenchmarkInfo runs INFO on a node whose keys all expire. Of the driver's fields it includes only
// the readiness, which the node computes.
func BenchmarkInfo(b *testing.B) {
	for _, keys := range []int{10, 20_000} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			h := openHarness(b, testOptions())
			for i := range keys {
				set := request("SET", fmt.Sprint("key:", i), "1", "EX", "100000")
				h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(set)}}})
			}
			h.expect(0, "DBSIZE", fmt.Sprintf(":%d\r\n", keys))
			batch := &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(request("INFO"))}}}
			b.ReportAllocs()
			for b.Loop() {
				h.node.Step(h.clock, batch)
				h.node.WhyNotReady()
			}
		})
	}
}
