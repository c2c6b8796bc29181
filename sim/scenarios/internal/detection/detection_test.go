package detection

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
)

// smallSample returns options for a detection run that takes about a second.
func smallSample(seed uint64) Options {
	return Options{Seed: seed, Nodes: 16, Duration: 4 * time.Minute}
}

func TestOptions(t *testing.T) {
	for _, nodes := range []int{1, minMembers - 1, maxMembers + 1} {
		if _, err := Run(Options{Nodes: nodes}); err == nil {
			t.Errorf("%d nodes are accepted", nodes)
		}
	}
}

// sabotaged is a detector with a planted bug. Each non-nil function alters a method's argument or
// result.
type sabotaged struct {
	detector
	hears  func(payload []byte) bool
	sends  func(sends []gossip.Send)
	checks func() error
}

func (s *sabotaged) Receive(now time.Duration, from wire.NodeID, payload []byte, reliable bool) error {
	if s.hears != nil && !s.hears(payload) {
		return nil
	}
	return s.detector.Receive(now, from, payload, reliable)
}

func (s *sabotaged) Take() ([]gossip.Send, []gossip.Change) {
	sends, changes := s.detector.Take()
	if s.sends != nil {
		s.sends(sends)
	}
	return sends, changes
}

func (s *sabotaged) Check() error {
	if s.checks != nil {
		return s.checks()
	}
	return s.detector.Check()
}

// sabotage plants a bug in every machine of a variant.
func sabotage(v gossip.Variant, plant func(s *sabotaged, index int)) variant {
	planted := newVariant(v)
	planted.build = func(config gossip.Config, index int, ids []wire.NodeID, source *random.Stream) detector {
		s := &sabotaged{detector: buildMachine(config, index, ids, source)}
		plant(s, index)
		return s
	}
	return planted
}

// ignored is a detector that does not know some members and so never probes them.
type ignored struct{ detector }

func (i ignored) Receive(now time.Duration, from wire.NodeID, payload []byte, reliable bool) error {
	err := i.detector.Receive(now, from, payload, reliable)
	if refused := (*gossip.Error)(nil); errors.As(err, &refused) && refused.Kind == gossip.NotMember {
		return nil
	}
	return err
}

// A blocked member sends nothing, and its queued messages are sent and handled when the anomaly
// ends.
func TestBlocks(t *testing.T) {
	var trace bytes.Buffer
	c := cell{experiment: interval, seed: 1, members: minMembers, anomalous: 2, length: 8192 * time.Millisecond, gap: 1024 * time.Millisecond}
	trial := newTrial(c, newVariant(gossip.SWIM), Watch{Trace: &trace})
	trial.run(nil)
	sent, received := 0, 0
	for line := range strings.Lines(trace.String()) {
		var seconds, nanoseconds int64
		var host, action string
		if _, err := fmt.Sscanf(line, "%d.%09d %s %s", &seconds, &nanoseconds, &host, &action); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		at := time.Duration(seconds)*time.Second + time.Duration(nanoseconds)
		index := slices.IndexFunc(trial.ids, func(id wire.NodeID) bool { return memberName(memberIndex(id)) == host })
		if index < 0 || !trial.isAnomalous[index] || c.anomalyAt(at) == 0 {
			continue
		}
		switch begins := c.anomalyAt(at) - c.length; {
		case action == "datagram":
			received++
		case action == "send" && at > begins, action == "open" && at > begins:
			t.Fatalf("sent in an anomaly: %s", line)
		}
	}
	for _, m := range trial.members {
		if len(m.inbox)+len(m.outbox) > 0 || m.until > 0 {
			t.Errorf("%s holds back %d and %d messages until %v", m.host.Name(), len(m.inbox), len(m.outbox), m.until)
		}
		sent += m.host.Boots()
	}
	if received == 0 || sent != c.members {
		t.Errorf("%d messages came to blocked members, %d members started", received, sent)
	}
}

// The closed-form anomaly times match an enumeration.
func TestAnomalies(t *testing.T) {
	for _, length := range anomalyLengths {
		for _, gap := range anomalyGaps {
			c := cell{experiment: interval, length: length, gap: gap}
			count, last := 0, time.Duration(0)
			for begin := quiesce; begin < quiesce+experimentTime; begin += length + gap {
				count++
				last = begin + length
				for at, want := range map[time.Duration]time.Duration{begin - 1: 0, begin: last, last - 1: last, last: 0} {
					if got := c.anomalyAt(at); got != want {
						t.Fatalf("%v: at %v until %v, want %v", c, at, got, want)
					}
				}
			}
			if c.anomalies() != count || c.end() != last || c.anomalyAt(last+gap) != 0 {
				t.Errorf("%v: %d anomalies until %v, want %d until %v", c, c.anomalies(), c.end(), count, last)
			}
		}
	}
}

// Each value of a parameter occurs equally often, and so does each jointly drawn pair.
func TestSampleIsStratified(t *testing.T) {
	counts := map[string]int{}
	for _, c := range drawCells(1, publishedMembers, 144) {
		if c.experiment == interval {
			counts[fmt.Sprint("C ", c.anomalous)]++
			counts[fmt.Sprint("D ", c.length)]++
			counts[fmt.Sprint("I ", c.gap)]++
			counts[fmt.Sprint("third of C, and D ", slices.Index(anomalousCounts, c.anomalous)/3, c.length)]++
			counts[fmt.Sprint("gap and D ", c.gap, c.length)]++
		}
	}
	for value, count := range counts {
		if want := map[byte]int{'C': 16, 'D': 24, 'I': 18, 't': 8, 'g': 3}[value[0]]; count != want {
			t.Errorf("%s comes %d times, want %d", value, count, want)
		}
	}
	if want := 9 + 6 + 8 + 3*6 + 8*6; len(counts) != want {
		t.Errorf("%d values, want %d: %v", len(counts), want, counts)
	}
}

// leastSuspicion is at least the paper's formula and not much more.
func TestSuspicionBound(t *testing.T) {
	for _, members := range []int{8, 10, 11, 100, 128, 500, 1000} {
		want := 5 * max(math.Log10(float64(members)), 1)
		if got := leastSuspicion(members).Seconds(); got < want || got > want+5.0/6 {
			t.Errorf("%d members: %.2f s, the formula gives %.2f s", members, got, want)
		}
	}
}

func TestPercentiles(t *testing.T) {
	var sample []time.Duration
	for i := range 1000 {
		sample = append(sample, time.Duration(1000-i))
	}
	for thousandths, want := range map[int]time.Duration{500: 500, 990: 990, 999: 999, 1000: 1000} {
		if got := percentile(sample, thousandths); got != want {
			t.Errorf("percentile %d of 1 … 1000 is %d", thousandths, got)
		}
	}
	if percentile(nil, 500) != 0 || percentile([]time.Duration{7}, 999) != 7 {
		t.Error("percentiles of small samples are wrong")
	}
	for want, got := range map[string]string{"78.5": average(339002, 4320, 1), "0.307": average(1326, 4320, 3), "2": average(5, 3, 0)} {
		if got != want {
			t.Errorf("an average is %s, want %s", got, want)
		}
	}
}

// BenchmarkDetection runs one Interval cell with Lifeguard that sends about the average number of
// messages.
func BenchmarkDetection(b *testing.B) {
	c := cell{
		experiment: interval, seed: 1, members: publishedMembers, anomalous: 8,
		length: 2048 * time.Millisecond, gap: 1024 * time.Millisecond,
	}
	messages := int64(0)
	for range b.N {
		m := newTrial(c, newVariant(gossip.Lifeguard), Watch{}).run(nil)
		messages += m.messages
	}
	b.ReportMetric(float64(messages)/b.Elapsed().Seconds(), "messages/s")
	b.ReportMetric(float64(messages)/float64(b.N), "messages/op")
}
