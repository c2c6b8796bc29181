package daemon

import (
	"encoding/json"
	"math"
	"net/http"
	"runtime/metrics"
)

// bucket counts the values of a histogram above the previous bucket's bound and up to AtMost.
type bucket struct {
	AtMost float64 `json:"at_most"`
	Count  uint64  `json:"count"`
}

// serveMetrics responds with a JSON object of all Go runtime metrics. Each is a number or the
// non-empty buckets of a histogram.
func serveMetrics(response http.ResponseWriter, _ *http.Request) {
	response.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(response).Encode(readMetrics()) // fails if the client has gone
}

func readMetrics() map[string]any {
	all := metrics.All()
	samples := make([]metrics.Sample, len(all))
	for i := range all {
		samples[i].Name = all[i].Name
	}
	metrics.Read(samples)
	values := make(map[string]any, len(samples))
	for _, s := range samples {
		switch s.Value.Kind() {
		case metrics.KindUint64:
			values[s.Name] = s.Value.Uint64()
		case metrics.KindFloat64:
			values[s.Name] = s.Value.Float64()
		case metrics.KindFloat64Histogram:
			values[s.Name] = buckets(s.Value.Float64Histogram())
		}
	}
	return values
}

// buckets returns the non-empty buckets of h. The unbounded last bucket is given its lower bound,
// because JSON has no infinity.
func buckets(h *metrics.Float64Histogram) []bucket {
	found := []bucket{}
	for i, count := range h.Counts {
		if count == 0 {
			continue
		}
		bound := h.Buckets[i+1]
		if math.IsInf(bound, 1) {
			bound = h.Buckets[i]
		}
		found = append(found, bucket{AtMost: bound, Count: count})
	}
	return found
}
