package info

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/blocking"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/eviction"
	"github.com/ember-cluster/ember/core/internal/export"
	"github.com/ember-cluster/ember/core/internal/placement"
	"github.com/ember-cluster/ember/core/internal/save"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Process holds the facts about the process that INFO shows and only the driver knows.
type Process struct {
	ID           int
	Version      string
	Executable   string
	ConfigFile   string
	OS           string
	Architecture string
	// MemoryUsed returns the process's resident memory in bytes. Optional.
	MemoryUsed func() uint64
	// SystemMemory is the system's total memory in bytes, or 0 if unknown.
	SystemMemory uint64
	// Refused returns how many connections were rejected because of maxclients. Optional.
	Refused func() uint64
	// Info returns additional fields for an INFO section, such as "cpu". Optional.
	Info func(section string) []command.Field
	// Stats returns additional fields for INFO stats. Optional.
	Stats func() []command.Field
}

// Parts are the components on which a Reporter reports.
type Parts struct {
	Clients   *clients.Table
	Batch     *batch.Batch
	Blocking  *blocking.Table
	Scripts   *scripting.Runner
	Memory    *eviction.Limiter
	Store     *shard.Store
	Saves     *save.Saver
	Placement *placement.Manager
	Exports   *export.List
	Waits     *waits.Meter
}

// Options are what a Reporter must know of core.Options.
type Options struct {
	Process Process
	// Port is the announced client port.
	Port   uint16
	Queued func(step.ClientID) int
	Unread func() int
}

// Load is the progress of loading the data log.
type Load struct {
	Began time.Duration
	// Read and Size are in bytes of the log.
	Read, Size int64
	// Keys is the number of keys that were loaded.
	Keys int
}

// Reporter describes a node.
type Reporter struct {
	// Load is set by the node.
	Load  Load
	Rates Rates
	// baseline is the counters at the last CONFIG RESETSTAT. INFO shows the difference.
	baseline env.Counters

	parts    Parts
	options  Options
	at       *step.Current
	context  *command.Context
	settings *settings.Settings
	sessions *session.Registry
	space    *keyspace.Space
	cluster  *membership.Node
	out      *replies.Out
	counters *env.Counters
}

// New returns a reporter.
func New(e *env.Env, parts Parts, options Options) Reporter {
	return Reporter{
		Rates: Rates{at: e.At, counters: e.Counters}, parts: parts, options: options, at: e.At, context: e.Context,
		settings: e.Settings, sessions: e.Sessions, space: e.Space, cluster: e.Cluster, out: e.Replies, counters: e.Counters,
	}
}

// SetSystemMemory replaces Process.SystemMemory.
func (r *Reporter) SetSystemMemory(bytes uint64) { r.options.Process.SystemMemory = bytes }

// ResetCounters makes INFO count from now (CONFIG RESETSTAT).
func (r *Reporter) ResetCounters() {
	r.baseline = *r.counters
	r.parts.Waits.Reset()
}

// Describe returns the sizes of a client's buffers, for CLIENT LIST.
func (r *Reporter) Describe(s *session.Session) command.Buffers {
	c := r.parts.Clients.ByID[s.Connection]
	b := command.Buffers{
		Input: len(c.Pending), InputRoom: cap(c.Pending) - len(c.Pending), Reply: cap(r.out.Writer.Buf), Output: c.Out.Size(), OutputParts: c.Out.Len(),
		Commands: c.Ordinal,
	}
	if c.Input >= 0 { // its input is being executed
		in := &r.parts.Batch.Inputs[c.Input]
		b.Input = len(in.Buf) - in.Executed
		b.InputRoom = cap(c.Pending)
	}
	if c == r.parts.Clients.Current {
		for _, arg := range r.context.Args {
			b.Arguments += len(arg)
		}
		b.Unsent = r.out.Unsent()
	}
	if r.options.Queued != nil {
		if queued := r.options.Queued(c.ID); queued > 0 {
			b.Output += queued
			b.OutputParts++
		}
	}
	b.Total = connectionMemory + b.Input + b.InputRoom + b.Arguments + b.Unsent + b.Output + s.Retained()
	return b
}

// clientTotals sums up the results of Describe for all clients.
type clientTotals struct {
	memory                      int64
	largestInput, largestOutput int
}

// sumClients starts from running totals, because there may be very many clients. It visits them all
// only while the driver has unread output.
func (r *Reporter) sumClients() clientTotals {
	table, sizes := r.parts.Clients, &r.out.Sizes
	totals := clientTotals{
		memory:        int64(table.Len()*connectionMemory + table.Retained() + table.InputRoom.Sum() + sizes.Parked.Sum()),
		largestInput:  table.InputRoom.Max(),
		largestOutput: max(sizes.Parked.Max(), sizes.LargestSent.Max()),
	}
	for _, id := range r.executingClients() {
		b := r.Describe(&table.ByID[id].Session)
		input := b.Input + b.InputRoom
		totals.memory += int64(input - table.InputRoom.At(id) + b.Arguments + b.Unsent)
		totals.largestInput = max(totals.largestInput, input)
		totals.largestOutput = max(totals.largestOutput, b.Output)
	}
	if r.options.Queued == nil || (r.options.Unread != nil && r.options.Unread() == 0) {
		return totals
	}
	for id, c := range table.ByID {
		if c != nil {
			queued := r.options.Queued(step.ClientID(id))
			totals.memory += int64(queued)
			totals.largestOutput = max(totals.largestOutput, queued+sizes.Parked.At(id))
		}
	}
	return totals
}

// executingClients returns the IDs of the current client and those of the running batch, in order.
func (r *Reporter) executingClients() (ids []int) {
	if c := r.parts.Clients.Current; c != nil && !c.Closed {
		ids = append(ids, int(c.ID))
	}
	for i := range r.parts.Batch.Inputs {
		if c := r.parts.Batch.Inputs[i].Client; c != nil && !c.Closed {
			ids = append(ids, int(c.ID))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// connectionMemory is roughly what an idle client uses in the node and the driver together.
const connectionMemory = 1 << 10
