package replication

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// TestGolden runs the scripts in testdata. The members are a, b and c, and a member's data are the
// list of the values written.
//
//	begin [minimum=2] [lag=200] [backlog=0]   b and c become replicas of a
//	run 1s             advances time; prints configuration changes, entries, pages and yields
//	write a x y        a executes two writes; prints when they commit
//	cut a              partitions a from all others
//	deafen a           drops the entries and pages sent to a
//	isolate a          drops everything sent to a, but not what it sends
//	outdate a          keeps new configurations from a
//	heal a             undoes the last four
//	congest a          stalls a's disk, so that a full sync does not reach it
//	decongest a        undoes that
//	withhold a         delays the pages of a's full syncs, as a suspended script does
//	release a          undoes that
//	stop a             crashes a
//	start a [lost=2]   restarts a without its last entries; with lost=0 it cannot tell
//	                   that its log is intact
//	hand-over a to=b   coordinated failover
//	take-over b        forced takeover, which may lose writes
//	state              prints each member's state
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &stage{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.direct(t, d)
			return s.out.String()
		})
	})
}

// stage is a shard whose messages and proposals take no time.
type stage struct {
	now     time.Duration
	options Options
	state   *topology.State
	actors  []*actor
	packets []packet
	out     strings.Builder
}

type packet struct {
	from, to *actor
	boot     uint64
	data     []byte
}

// actor is a member: a Machine and its node.
type actor struct {
	stage   *stage
	name    string
	id      wire.NodeID
	machine *Machine
	boot    uint64
	cut     bool
	deaf    bool
	// isolated drops all its incoming messages, including the outcomes of its proposals.
	isolated bool
	outdated bool
	data     []string
	log      []Entry
	waiting  map[string]uint64
	asked    []asked
}

type asked struct {
	change topology.Command
	done   func(topology.Result, error)
}

func (s *stage) actor(id wire.NodeID) *actor {
	return s.actors[slices.IndexFunc(s.actors, func(a *actor) bool { return a.id == id })]
}

func (s *stage) direct(t *testing.T, d *datadriven.TestData) {
	var who *actor
	if len(d.CmdArgs) > 0 && d.Cmd != "run" && d.Cmd != "begin" {
		who = s.actor(memberID(int(d.CmdArgs[0].Key[0] - 'a')))
	}
	switch d.Cmd {
	case "begin":
		s.now, s.actors, s.packets, s.options = 0, nil, nil, DefaultOptions()
		for name, value := range map[string]*uint64{"lag": &s.options.Lag, "backlog": &s.options.Backlog} {
			d.MaybeScanArgs(t, name, value)
		}
		d.MaybeScanArgs(t, "minimum", &s.options.Minimum)
		s.begin()
	case "run":
		duration, err := time.ParseDuration(d.CmdArgs[0].Key)
		if err != nil {
			t.Fatal(err)
		}
		s.run(s.now + duration)
	case "write":
		if who.machine.WritesPaused() {
			fmt.Fprintln(&s.out, "it waits for its replicas")
			return
		}
		for _, arg := range d.CmdArgs[1:] {
			who.data = append(who.data, arg.Key)
			at := who.machine.Append(s.now, []byte(arg.Key), 1)
			who.log = append(who.log, Entry{at, []byte(arg.Key)})
			who.waiting[arg.Key] = at.Number
		}
		s.settle()
	case "cut":
		who.cut = true
	case "deafen":
		who.deaf = true
	case "isolate":
		who.isolated = true
	case "outdate":
		who.outdated = true
	case "heal":
		who.cut, who.deaf, who.isolated, who.outdated = false, false, false, false
		s.follow()
	case "congest", "decongest":
		observed := who.machine.observed
		observed.Congested = d.Cmd == "congest"
		who.machine.Observe(observed)
	case "withhold", "release":
		observed := who.machine.observed
		observed.Withholds = d.Cmd == "withhold"
		who.machine.Observe(observed)
	case "stop":
		who.machine = nil
	case "start":
		lost := -1
		d.MaybeScanArgs(t, "lost", &lost)
		who.start(lost)
	case "hand-over":
		var to string
		d.ScanArgs(t, "to", &to)
		if err := who.machine.HandOver(memberID(int(to[0] - 'a'))); err != nil {
			fmt.Fprintln(&s.out, err)
		}
	case "take-over":
		if err := who.machine.TakeOver(); err != nil {
			fmt.Fprintln(&s.out, err)
		}
	case "state":
		for _, a := range s.actors {
			if a.machine != nil {
				fmt.Fprintf(&s.out, "%v  data %v\n", a.machine, a.data)
			}
		}
	default:
		d.Fatalf(t, "no such directive")
	}
}

// begin makes a shard of three members.
func (s *stage) begin() {
	s.state = foundingState(3)
	for i := range 3 {
		s.actors = append(s.actors, &actor{stage: s, name: string(rune('a' + i)), id: memberID(i)})
		s.actors[i].start(0)
	}
	for _, a := range s.actors[1:] {
		first, _ := s.state.Shard(shardID)
		own, _ := s.state.ShardOf(a.id)
		s.decide(topology.AddMember{Shard: shardID, Epoch: first.Epoch, Node: a.id, NodeEpoch: own.Epoch})
	}
}

// start boots a member without the last lost entries of its log. If lost is negative, the member
// knows that its log is intact.
func (a *actor) start(lost int) {
	a.boot++
	a.log = a.log[:len(a.log)-max(lost, 0)]
	a.data, a.waiting = nil, map[string]uint64{}
	begin := Start{Now: a.stage.now, Self: a.id, Boot: a.boot, Since: 1, Log: a.log}
	if lost >= 0 {
		begin.Since = a.boot
	}
	for _, e := range a.log {
		a.Apply(e)
		begin.Applied = e.Position
	}
	var err error
	if a.machine, err = New(a, a.stage.options, begin); err != nil {
		panic(err)
	}
	a.machine.Marks = &marks.Set{}
	a.machine.Follow(a.stage.now, a.stage.state)
}

// run advances time from deadline to deadline.
func (s *stage) run(until time.Duration) {
	for {
		s.settle()
		next := until
		for _, a := range s.actors {
			if a.machine != nil {
				next = min(next, max(a.machine.NextDeadline(), s.now))
			}
		}
		s.now = next
		for _, a := range s.actors {
			if a.machine != nil {
				a.machine.AnswerUrgentSync(false)
				a.machine.Advance(s.now)
			}
		}
		if next == until {
			s.settle()
			return
		}
	}
}

// settle delivers messages and commits proposals until there are none.
func (s *stage) settle() {
	for {
		for _, a := range s.actors {
			a.step()
		}
		if len(s.packets) == 0 && !slices.ContainsFunc(s.actors, func(a *actor) bool { return len(a.asked) > 0 }) {
			return
		}
		packets := s.packets
		s.packets = nil
		for _, l := range packets {
			if l.from.cut || l.to.cut || l.to.isolated || l.to.machine == nil || l.to.deaf && (l.data[0] == messageEntries || l.data[0] == messagePage) {
				continue
			}
			s.show(l)
			if err := l.to.machine.Receive(s.now, l.from.id, l.boot, l.data); err != nil {
				panic(err)
			}
		}
	}
}

// step ends a member's step and commits its proposals.
func (a *actor) step() {
	if a.machine == nil {
		return
	}
	a.machine.AnswerUrgentSync(false)
	a.machine.Advance(a.stage.now)
	if err := a.machine.Check(); err != nil {
		panic(err)
	}
	for _, name := range a.data {
		if at, ok := a.waiting[name]; ok && at <= a.machine.Committed() && a.machine.PrimaryTerm() > 0 {
			fmt.Fprintf(&a.stage.out, "%v %s: %s is committed\n", a.stage.now, a.name, name)
			delete(a.waiting, name)
		}
	}
	all := a.asked
	a.asked = nil
	for _, one := range all {
		if a.isolated {
			a.stage.decide(one.change) // it never learns the outcome
			continue
		}
		if a.cut {
			one.done(topology.Result{}, errors.New("unreachable"))
			continue
		}
		one.done(a.stage.decide(one.change), nil)
	}
}

func (s *stage) decide(change topology.Command) topology.Result {
	next, result := s.state.Apply(change)
	fmt.Fprintf(&s.out, "%v %v", s.now, change)
	if result.Err != nil {
		fmt.Fprintf(&s.out, ": %v", result.Err)
	}
	fmt.Fprintln(&s.out)
	s.state = next
	s.follow()
	return result
}

// follow gives the configuration to every reachable member.
func (s *stage) follow() {
	for _, a := range s.actors {
		if a.machine != nil && !a.cut && !a.isolated && !a.outdated {
			a.machine.Follow(s.now, s.state)
		}
	}
}

func (s *stage) show(l packet) {
	m, _ := decodeMessage(l.data)
	switch m.kind {
	case messageEntries:
		fmt.Fprintf(&s.out, "%v %s to %s: entries after %v:", s.now, l.from.name, l.to.name, m.after)
		_ = eachEntry(m.after, m.data, func(e Entry) { fmt.Fprintf(&s.out, " %v=%s", e.Position, e.Data) })
		fmt.Fprintf(&s.out, ", committed %d\n", m.committed)
	case messagePage:
		fmt.Fprintf(&s.out, "%v %s to %s: page %d of full sync %d, after %v: %s\n", s.now, l.from.name, l.to.name, m.pages, m.syncID, m.after, m.data)
	case messageYield:
		fmt.Fprintf(&s.out, "%v %s to %s: take over\n", s.now, l.from.name, l.to.name)
	}
}

func (a *actor) Propose(change topology.Command, done func(topology.Result, error)) error {
	a.asked = append(a.asked, asked{change, done})
	return nil
}

func (a *actor) Send(to wire.NodeID, payload []byte) {
	a.stage.packets = append(a.stage.packets, packet{a, a.stage.actor(to), a.boot, slices.Clone(payload)})
}

func (a *actor) Keep(after Position, e Entry) {
	a.log = slices.DeleteFunc(a.log, func(e Entry) bool { return e.Number > after.Number })
	a.log = append(a.log, Entry{e.Position, slices.Clone(e.Data)})
}

func (a *actor) Apply(e Entry) {
	if len(e.Data) > 0 {
		a.data = append(a.data, string(e.Data))
	}
}

func (a *actor) Copy() Cursor { return &listCursor{slices.Clone(a.data), false} }

func (a *actor) Load(p Page) {
	if p.First {
		a.data, a.log = nil, nil
	}
	a.data = append(a.data, strings.Fields(string(p.Data))...)
}

// listCursor copies a list in one page. It leaves the values written after its creation to the
// entries.
type listCursor struct {
	list []string
	done bool
}

func (c *listCursor) Page(dst []byte, _ int) []byte {
	c.done = true
	return append(dst, strings.Join(c.list, " ")...)
}
func (c *listCursor) Done() bool { return c.done }
func (c *listCursor) Close()     {}
