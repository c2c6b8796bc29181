package service

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Service is what the clients of a run got.
type Service struct {
	// Outages are in order of their start, and LongestOutage is the length of the longest.
	Outages       []Outage      `json:"outages,omitempty"`
	LongestOutage time.Duration `json:"longest_outage_ns"`
	// Downtime is the sum of the outages of the shard for which that is highest.
	Downtime time.Duration `json:"downtime_ns"`
	// ClientOutage is the longest time in which one client got no write, or no read, answered by a
	// shard. It includes the time that the client needs to find a new primary. It is nil if there is none.
	ClientOutage *Outage `json:"client_outage,omitempty"`
	// Requests counts the clients' operations before the final reads, and Failed those that were
	// given up or got no reply.
	Requests int `json:"requests"`
	Failed   int `json:"failed"`
	// The latencies are those of the answered requests that do not block, from the first attempt to
	// the reply.
	MedianLatency time.Duration `json:"median_latency_ns"`
	P99Latency    time.Duration `json:"p99_latency_ns"`
	MaxLatency    time.Duration `json:"max_latency_ns"`
	// Redirects counts the replies MOVED and ASK to all requests.
	Redirects int `json:"redirects"`
	// PrimaryChanges counts the times that a shard got another primary.
	PrimaryChanges int `json:"primary_changes"`
}

// Outage is a time in which a shard accepted no write, whether or not a client sent one. It lasts at
// least 100 ms more than a round trip and the syncs of a write.
type Outage struct {
	// Shard is the name that the timeline uses, such as "shard 1".
	Shard  string        `json:"shard"`
	Start  time.Duration `json:"start_ns"`
	Length time.Duration `json:"length_ns"`
	// Unended is set if the run ended first.
	Unended bool `json:"unended,omitempty"`
	// Client is the number of the client, in Service.ClientOutage.
	Client int `json:"client,omitempty"`
	// Causes lists all that is known to have begun or prolonged it, in order of time, or is empty.
	Causes string `json:"causes,omitempty"`
	// Fault is the likeliest fault among those, or nil: the latest that struck the shard's primary,
	// or else another member, or else any host.
	Fault *sim.Fault `json:"fault,omitempty"`
}

// String describes the outage in a sentence.
func (o Outage) String() string {
	cause := "for no known cause"
	if o.Causes != "" {
		cause = "after " + o.Causes
	}
	what := o.Shard + " accepts no write"
	if o.Client > 0 {
		what = fmt.Sprintf("client-%d is not served by %s", o.Client, o.Shard)
	}
	length := o.Length.Round(10 * time.Millisecond).String()
	if o.Unended {
		length = "at least " + length
	}
	return fmt.Sprintf("%s for %s from %v, %s", what, length, o.Start.Round(10*time.Millisecond), cause)
}

// longestPause is how long clients may pause after a failed write, and still keep trying.
const longestPause = time.Second

// A Meter measures the service of a run.
type Meter struct {
	// CountsStart makes a shard that has never answered have an outage from the clients' first
	// request on. Otherwise it is taken to be still starting.
	CountsStart bool

	run *facts.Run
	// shortestOutage is the least wait that counts as an outage. Shorter ones show in the latencies.
	shortestOutage time.Duration
	// configurations has each configuration of the dominant cluster, in order of time.
	configurations []configuration
	primaryChanges int
	// stops is never iterated. nodes is indexed like the run's, and holds has those that have ended.
	stops map[topology.ShardID]*stops
	nodes []watchedNode
	holds []hold
}

type configuration struct {
	since time.Duration
	state *topology.State
}

// NewMeter returns the meter of a run that has not begun.
func NewMeter(run *facts.Run) *Meter {
	m := &Meter{run: run, shortestOutage: 100*time.Millisecond + run.Exchange()}
	m.stops = map[topology.ShardID]*stops{}
	m.nodes = make([]watchedNode, len(run.Nodes))
	run.Booted.Subscribe(m.onBoot)
	m.record(run.Reference())
	run.Committed.Subscribe(func(change *facts.Change) {
		for _, shard := range change.After.Shards() {
			if old, existed := change.Before.Shard(shard.ID); existed && old.Primary != shard.Primary {
				m.primaryChanges++
			}
		}
		if reference := run.Reference(); reference != nil {
			m.record(run.Newest(reference))
		}
	})
	return m
}

func (m *Meter) record(state *topology.State) {
	if state != nil {
		m.configurations = append(m.configurations, configuration{m.run.Now(), state})
	}
}

// StateAt returns the configuration at a time, or nil if there was no cluster yet.
func (m *Meter) StateAt(at time.Duration) *topology.State {
	next := sort.Search(len(m.configurations), func(i int) bool { return m.configurations[i].since > at })
	if next == 0 {
		return nil
	}
	return m.configurations[next-1].state
}

// Measure returns the service so far. It calls name for the name of a shard.
//
// A probe always has a write waiting, and shares the network faults of the clients, so its writes
// show the outages best. Without one, they follow from what Watch has seen of the nodes.
func (m *Meter) Measure(history *facts.History, name func(topology.ShardID) string) Service {
	s := Service{PrimaryChanges: m.primaryChanges}
	s.countRequests(history.Operations)
	started := m.startOf(history.Operations)
	describe := func(id topology.ShardID, gap Span) Outage {
		outage := Outage{Shard: name(id), Start: gap.From, Length: gap.To - gap.From}
		m.explain(&outage, id)
		return outage
	}
	var shards []shardOutages
	if m.run.ProbeInterval > 0 {
		shards = m.probedShards(history, started)
	} else {
		shards = m.stoppedShards(started)
	}
	for _, shard := range shards {
		var downtime time.Duration
		for _, gap := range shard.spans {
			outage := describe(shard.id, gap)
			outage.Unended = shard.servedAt < gap.To
			s.Outages = append(s.Outages, outage)
			s.LongestOutage = max(s.LongestOutage, outage.Length)
			downtime += outage.Length
		}
		s.Downtime = max(s.Downtime, downtime)
	}
	if worst := m.longestOfAClient(history.Operations, started); worst.client > 0 {
		s.ClientOutage = new(describe(worst.shard, worst.Span))
		s.ClientOutage.Client = worst.client
		s.ClientOutage.Unended = worst.unended
	}
	slices.SortStableFunc(s.Outages, func(a, b Outage) int { return cmp.Compare(a.Start, b.Start) })
	return s
}

func (s *Service) countRequests(operations []facts.Operation) {
	latencies := make([]time.Duration, 0, len(operations))
	for i := range operations {
		op := &operations[i]
		s.Requests++
		s.Redirects += op.Redirects()
		if !op.Answered {
			s.Failed++
		} else if !op.Blocking {
			latencies = append(latencies, op.Return-op.Call)
		}
	}
	s.setLatencies(latencies)
}

// WithFailedRequests returns the service with latencies that include how long the clients have
// waited for the requests that failed.
func WithFailedRequests(s Service, operations []facts.Operation) Service {
	var waits []time.Duration
	for i := range operations {
		if op := &operations[i]; !op.Blocking && op.Return >= op.Call {
			waits = append(waits, op.Return-op.Call)
		}
	}
	s.setLatencies(waits)
	return s
}

func (s *Service) setLatencies(latencies []time.Duration) {
	if len(latencies) == 0 {
		return
	}
	slices.Sort(latencies)
	percentile := func(percent int) time.Duration { return latencies[(len(latencies)*percent+99)/100-1] }
	s.MedianLatency = percentile(50)
	s.P99Latency = percentile(99)
	s.MaxLatency = percentile(100)
}
