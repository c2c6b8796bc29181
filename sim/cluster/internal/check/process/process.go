// Package process checks what holds for any node, whatever its role: its own invariants, its
// ledger, the isolation of its scripts, the buffers that it lends, its traffic, and the work of its
// steps.
package process

import (
	"fmt"
	"hash/crc32"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	states := &state{run: run}
	watchSeals(run)
	run.Booted.Subscribe(func(n *facts.Node) {
		joining := false
		n.StepEnds.Call(func() {
			states.checkStep(n, joining != n.Joining())
			joining = n.Joining()
		})
		watchScripts(n)
		watchBorrowedRecords(n)
		n.BusEvent.Subscribe((&storm{node: n}).count)
	})
	run.Ended.Subscribe(func(*facts.End) {
		states.checkEnd()
		checkDecoding(run)
	})
}

// state checks the nodes' own invariants, and that their ledgers are complete.
type state struct {
	run   *facts.Run
	steps uint64
	// transitions counts the hits of rareTransitions up to the last step.
	transitions uint64
}

// fullCheckInterval is the number of steps between two checks of a node's entire state.
const fullCheckInterval = 256

// rareTransitions begin a state that is brief, or undo earlier work. What they leave wrong may be
// gone by the next periodic check.
var rareTransitions = [...]marks.Mark{
	marks.SuspicionStarted, marks.SuspicionConfirmed, marks.TailTruncated, marks.FullSyncAbandoned, marks.MigrationRestarted,
	marks.KeysReturned, marks.DataLogReopened,
}

// checkStep checks a node after a step. A rare transition gets a full check.
func (s *state) checkStep(n *facts.Node, rare bool) {
	if s.run.Now() < s.run.Chaos { // after the heal, the full check is frequent enough
		n.Report("node state", n.CheckStep())
	}
	s.steps++
	transitions := uint64(0)
	for _, mark := range &rareTransitions {
		transitions += s.run.Marks.Hits(mark)
	}
	if rare || transitions != s.transitions || s.steps%fullCheckInterval == 0 {
		n.Report("node state", n.Check())
		n.Report("ledger", n.Ledger.CompareMetadata(n.Space()))
	}
	s.transitions = transitions
}

func (s *state) checkEnd() {
	for n := range s.run.Started {
		n.Report("node state", n.Check())
		n.Report("ledger", n.Ledger.Compare(n.Space()))
		n.Report("ledger", n.Ledger.CompareMetadata(n.Space()))
	}
}

// checkDecoding checks that the nodes could decode every message and command, unless the network
// corrupts bytes. Nodes only count what they drop, so a codec bug would look like packet loss.
func checkDecoding(run *facts.Run) {
	if run.Oracle.Excuses(spec.Decoding, spec.Case{To: run.Now()}) {
		return
	}
	for n := range run.Started {
		counters := n.Counters()
		dropped := counters.Bus.Dropped()
		if run.Reconfigures { // late messages from a former member or cluster are expected
			dropped -= counters.Bus.ForeignCluster + counters.Bus.Strangers
		}
		if dropped > 0 {
			n.Failf("understanding", "could not decode %d peer messages, although none was corrupted: %+v", dropped, counters.Bus)
		}
		if counters.ProtocolErrors > 0 {
			n.Failf("understanding", "could not parse %d client commands", counters.ProtocolErrors)
		}
	}
}

// storm checks that messages do not multiply. If answers cause more requests than they answer,
// virtual time nearly stops, and the run would never reach the checks of liveness.
type storm struct {
	node   *facts.Node
	second time.Duration
	events int
}

// maxBusEvents is the most bus events that a node may receive in one virtual second. It is more
// than all events of the longest runs of the default scenario.
const maxBusEvents = 150_000

func (s *storm) count(struct{}) {
	if second := s.node.Run.Now() / time.Second; second != s.second {
		*s = storm{node: s.node, second: second}
	}
	s.events++
	if s.events > maxBusEvents {
		detail := fmt.Sprintf("%s has received more than %d messages in one second", s.node.Name, maxBusEvents)
		s.node.Run.World.Fail(sim.Stalled, "storm", detail)
	}
}

// watchSeals checks that a sealed datagram is accepted only once, and only by the boot that it was
// sealed for, whatever that boot's address is by now.
func watchSeals(run *facts.Run) {
	accepted := map[int]bool{}
	run.Booted.Subscribe(func(n *facts.Node) {
		var session [16]byte // zero until the node has sent a datagram
		n.Seals.Subscribe(func(d *facts.SealedDatagram) {
			session = d.Sender
			if d.Receiver == session {
				n.Failf("seal", "sealed a datagram to %v for its own session", d.To)
			}
		})
		n.Unseals.Subscribe(func(d *facts.SealedDatagram) {
			if accepted[d.Number] {
				n.Failf("seal", "accepted a replayed datagram from %v", d.From)
			} else if session != [16]byte{} && d.Receiver != session {
				n.Failf("seal", "accepted a datagram that %v sealed for another boot or node at %v", d.From, d.To)
			}
			accepted[d.Number] = true
		})
	})
}

// borrowedRecord is a record whose buffer the node must not change until it is persisted.
type borrowedRecord struct {
	position uint64
	bytes    []byte
	sum      uint32
}

// watchBorrowedRecords checks those buffers. The server writes a record later, while the simulated
// disk copies it at once, so no other check would notice a change.
func watchBorrowedRecords(n *facts.Node) {
	var borrowed []borrowedRecord
	n.DataLogWritten.Subscribe(func(e *core.Effect) {
		borrowed = append(borrowed, borrowedRecord{e.Position, e.Bytes, crc32.ChecksumIEEE(e.Bytes)})
	})
	n.DataLogRepaired.Call(func() { borrowed = nil })
	n.StepBegins.Subscribe(func(step *facts.Step) {
		e, ok := step.Event.(*core.Persisted)
		for ok && e.Log == core.DataLog && len(borrowed) > 0 && borrowed[0].position <= e.Position {
			// After a failure the node owns the buffers again.
			if r := &borrowed[0]; crc32.ChecksumIEEE(r.bytes) != r.sum && !n.Driver.LogFailed(core.DataLog) {
				n.Failf("lent record", "modified the buffer of data log record %d before it was persisted", r.position)
			}
			borrowed = borrowed[1:]
		}
	})
}

// Invariant: a script sees data that stand still. Until it ends or is aborted, only the script and
// the rest of its transaction change them. A replica therefore applies no entry meanwhile.

// watchScripts checks each mutation that a node makes between the slices of a script.
func watchScripts(n *facts.Node) {
	var script facts.Execution
	var wall int64
	n.Executes.Subscribe(func(e *facts.Execution) {
		if !n.ScriptRuns() {
			script = *e
			wall = n.Wall()
		}
	})
	n.Applies.Subscribe(func(m *facts.Mutation) {
		isOwn := m.Client == script.Client && m.Ordinal == script.Ordinal
		if isOwn || !n.ScriptRuns() {
			return
		}
		// In an open slot, the node deletes an expired key in its own name when the script names
		// it.
		value, _ := n.Space().Peek(m.Slot, m.Key)
		_, isOpen := n.State().OpenSlotOf(m.Slot)
		if wasAbsent := m.Kind == keyspace.Delete && value.Expired(wall); !wasAbsent || !isOpen {
			n.Failf("script isolation", "applied %v in the middle of a script that did not make that mutation", m.Mutation)
		}
	})
}
