package daemon

import (
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

const microsecondsPerSecond = 1e6

var (
	waitDuration = prometheus.NewDesc("ember_wait_duration_seconds",
		"Waits of connections before a command runs or its reply is sent, by cause.", []string{"cause"}, nil)
	fsyncDuration = prometheus.NewDesc("ember_fsync_duration_seconds",
		"Syncs of the data log, with the removal of its old files.", nil, nil)
)

// addWaits adds the metrics that say for what clients wait.
func (out sink) addWaits(info map[string]string) {
	for name, value := range info {
		if cause, found := strings.CutPrefix(name, "ember_wait_"); found {
			out.addHistogram(waitDuration, splitField(value), cause)
		} else if name == "aof_fsyncs" {
			out.addHistogram(fsyncDuration, splitField(value))
		} else if strings.HasPrefix(name, "ember_member") {
			out.addMember(splitField(value))
		}
	}
}

// fieldParts are the parts of an INFO field of the form a=1,b=2.
type fieldParts map[string]string

func splitField(value string) fieldParts {
	parts := fieldParts{}
	for part := range strings.SplitSeq(value, ",") {
		name, text, _ := strings.Cut(part, "=")
		parts[name] = text
	}
	return parts
}

// number returns a numeric part, or 0 if it is missing.
func (p fieldParts) number(name string) float64 {
	number, _ := strconv.ParseFloat(p[name], 64)
	return number
}

// addHistogram adds an INFO field with the parts count, usec and le_N.
func (out sink) addHistogram(metric *prometheus.Desc, parts fieldParts, labels ...string) {
	buckets := map[float64]uint64{}
	for name := range parts {
		if bound, err := strconv.ParseFloat(strings.TrimPrefix(name, "le_"), 64); err == nil {
			buckets[bound/microsecondsPerSecond] = uint64(parts.number(name))
		}
	}
	seconds := parts.number("usec") / microsecondsPerSecond
	out <- prometheus.MustNewConstHistogram(metric, uint64(parts.number("count")), seconds, buckets, labels...)
}

func (out sink) addMember(parts fieldParts) {
	labels := []string{"member", parts["id"], "address", parts["addr"]}
	out.add("member_wait_seconds_total", "Time for which the primary's clients have waited for a member of the shard.",
		parts.number("wait_usec")/microsecondsPerSecond, labels...)
	out.add("member_recent_wait_ratio", "Share of the last ten leases in which a member took long to store writes.",
		parts.number("recent_wait_percent")/100, labels...)
	out.add("member_slow", "1 if the primary finds a member of its shard slow.", parts.number("slow"), labels...)
	out.add("member_throttles_writes", "1 while the primary slows its writes until a member has caught up.",
		parts.number("throttles"), labels...)
}
