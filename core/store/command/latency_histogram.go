package command

import (
	"fmt"
	"math/bits"
	"strings"
	"time"
)

// histogram counts a command's durations. Bucket i ends at about 1024 ns << i.
type histogram [32]uint64

// edge returns the upper bound of a bucket. It is slightly above the power of two, such as 33 µs
// for 32, to match Redis's histogram with its two significant digits.
func (h *histogram) edge(i int) time.Duration { return time.Duration(1024<<i + 8<<i - 1) }

func (h *histogram) add(duration time.Duration, count uint64) {
	i := 0
	if duration > h.edge(0) {
		i = bits.Len64(uint64(duration-1) >> 10)
		if i > 0 && duration <= h.edge(i-1) {
			i--
		}
	}
	h[min(i, len(h)-1)] += count
}

// total returns how many durations were counted.
func (h *histogram) total() (total uint64) {
	for _, count := range h {
		total += count
	}
	return total
}

// percentile returns the duration at a percentile, which is given in parts per 100,000.
func (h *histogram) percentile(parts uint64) time.Duration {
	total, sum := h.total(), uint64(0)
	for i, count := range h {
		if sum += count; sum*100_000 >= total*parts && sum > 0 {
			return h.edge(i)
		}
	}
	return h.edge(len(h) - 1)
}

// took records executions of a command that each took duration.
func (s *Statistics) took(spec *Spec, duration time.Duration, executions int) {
	count := &s.calls[spec.number]
	count.spent += duration * time.Duration(executions)
	if count.histogram == nil {
		count.histogram = &histogram{}
	}
	count.histogram.add(duration, uint64(executions))
}

// latencyHistogram writes the cumulative histogram of each requested command that has been run.
func latencyHistogram(c *Context) {
	var specs []*Spec
	for _, spec := range commands.numbered {
		if c.Statistics.calls[spec.number].histogram != nil && namedOrAll(c.Args[2:], spec) {
			specs = append(specs, spec)
		}
	}
	c.Reply.Map(len(specs))
	for _, spec := range specs {
		h := c.Statistics.calls[spec.number].histogram
		c.Reply.BulkString(spec.Name)
		c.Reply.Map(2)
		c.Reply.BulkString("calls")
		c.Reply.Int(int64(h.total()))
		c.Reply.BulkString("histogram_usec")
		steps := 0
		for _, count := range h {
			steps += min(int(count), 1)
		}
		c.Reply.Map(steps)
		sum := uint64(0)
		for i, count := range h {
			if sum += count; count > 0 {
				c.Reply.Int(h.edge(i).Microseconds())
				c.Reply.Int(int64(sum))
			}
		}
	}
}

// namedOrAll reports whether names is empty, or includes the command or its container.
func namedOrAll(names [][]byte, spec *Spec) bool {
	for _, name := range names {
		if named := byFullName(name); named == spec || named != nil && len(spec.Name) > len(named.Name) && spec.Name[:len(named.Name)+1] == named.Name+"|" {
			return true
		}
	}
	return len(names) == 0
}

// latencyFields returns the lines of INFO latencystats for the given percentiles.
func (s *Statistics) latencyFields(percentiles []string) []Field {
	var fields []Field
	for _, spec := range commands.numbered {
		h := s.calls[spec.number].histogram
		if h == nil || len(percentiles) == 0 {
			continue
		}
		shown := make([]string, len(percentiles))
		for i, percentile := range percentiles {
			d := h.percentile(partsOf(percentile))
			shown[i] = fmt.Sprintf("p%s=%d.%03d", percentile, d/time.Microsecond, d%time.Microsecond)
		}
		fields = append(fields, Field{"latency_percentiles_usec_" + spec.Name, strings.Join(shown, ",")})
	}
	return fields
}

// partsOf converts a percentile such as 99.9 to parts per 100,000, and drops further digits.
func partsOf(percentile string) (parts uint64) {
	whole, fraction, _ := strings.Cut(percentile, ".")
	for _, digit := range whole + (fraction + "000")[:3] {
		parts = 10*parts + uint64(digit-'0')
	}
	return parts
}
