package history

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Judge gives the verdict on the operations, unless another check has failed. It resolves unknown
// outcomes by the mutations that the nodes reported. Porcupine then searches for an order. Only
// where it runs out of steps does the checker get the times of execution, as a witness.
func (j *Journal) Judge(end *facts.End) {
	l := j.lineage
	if j.run.World.Ended() {
		return
	}
	report := linearizability.Check(linearizability.Resolve(l.checked(), l.appliedAt), linearizability.Options{
		StepBudget: j.run.StepBudget, PorcupineFirst: true, Pipeline: end.Pipeline,
		Witness: func(id uint64) (time.Duration, bool) {
			if id >= uint64(len(end.Operations)) {
				return 0, false // a revert has no duration
			}
			return end.Operations[id].LastExecuted().Instant()
		},
		ServerClock: func(id uint64) (linearizability.Interval, bool) {
			walls := l.clocks[id]
			return linearizability.Interval{Low: l.sinceEpoch(walls.low), High: l.sinceEpoch(walls.high)}, walls.high > 0
		},
	})
	end.Judgement = &report
	switch {
	case l.err != nil:
		j.run.Failf("acknowledged write", "%v", l.err)
	case l.expiryErr != nil:
		j.run.Failf("expiry", "%v", l.expiryErr)
	case report.Verdict == linearizability.Illegal:
		j.run.Failf("linearizability", "not linearizable: %s", facts.NameClients(report.String()))
	case report.Verdict != linearizability.Legal:
		j.run.World.Fail(sim.Unknown, "linearizability", "linearizability "+facts.NameClients(report.String()))
	}
}

// checked returns the operations that the checker gets.
func (l *lineage) checked() []linearizability.Operation {
	operations := make([]linearizability.Operation, 0, len(l.clocks))
	for i := range l.operations {
		if op := &l.end.Operations[i]; op.Composed == nil {
			o := l.operations[i]
			o.Call = max(o.Call, op.AcceptedCall())
			operations = append(operations, o)
		}
	}
	return append(operations, l.reverts...)
}

func (l *lineage) appliedAt(id uint64) (time.Duration, bool) {
	return l.end.Operations[id].Applied().Instant()
}

// checkComplete checks that the nodes have reported the mutations on which Judge relies.
func (l *lineage) checkComplete() {
	if missing := linearizability.Unlogged(l.checked(), l.appliedAt); len(missing) > 0 {
		l.run.Failf("complete log", "no node reported a mutation for these acknowledged writes:\n%s",
			facts.NameClients(linearizability.List(missing)))
	}
}

// sinceEpoch converts Unix milliseconds to virtual time. It maps 0 to 0.
func (l *lineage) sinceEpoch(wall int64) time.Duration {
	if wall == 0 {
		return 0
	}
	return time.Duration(wall-l.run.World.Epoch()) * time.Millisecond
}

// Model converts a history to the checker's type. It moves the execution of some blocking commands.
func Model(history []facts.Operation) []linearizability.Operation {
	returns := make(map[time.Duration]bool, len(history))
	for i := range history {
		returns[history[i].Return] = true
	}
	operations := make([]linearizability.Operation, len(history))
	for i := range history {
		op, o := &history[i], &operations[i]
		*o = linearizability.Operation{ID: uint64(op.ID), Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return,
			Reply: op.Reply}
		if op.Composed != nil { // a stand-in with its keys, which the checker never gets
			o.Args = append([]string{"EXISTS"}, op.Composed.Names()...)
		}
		// The checker takes a call and a return at the same instant for concurrent. But a request
		// takes time to arrive, so it follows each operation that has returned when it is sent.
		if returns[op.Call] && tookTime(op) {
			o.Call++
		}
		if op.Answered && op.Blocking && op.Reply.Kind == linearizability.Nil {
			o.Call = max(o.Call, op.Call+resolveTimeout(op))
		}
		switch {
		case op.CrossSlot || op.Refused: // package routing and checkAttempts verify that it had no effect
			o.Outcome = linearizability.Failed
		case op.Composed != nil && op.Composed.Replica: // it may find older versions
			o.Outcome = linearizability.Failed
		case op.Answered:
			o.Outcome = linearizability.OK
		default:
			o.Outcome = linearizability.Unknown
			o.Return = linearizability.Never
			resolveChoice(op, o)
		}
	}
	linearizability.Read(operations)
	return operations
}

// tookTime reports whether an operation neither returned nor took effect at the instant of its
// call, which it may on a network without latency.
func tookTime(op *facts.Operation) bool {
	appliedAt, _ := op.Applied().Instant()
	return op.Return != op.Call && appliedAt != op.Call
}

// resolveTimeout returns how long after its call a blocking command that replied nil must have
// found its keys empty. Normally that is its whole timeout. If it timed out on a node without a
// lease, in a frozen slot or during a script, the timeout says nothing about the keys:
// resolveTimeout then returns 0, and moves the execution to the moment at which the command
// blocked.
func resolveTimeout(op *facts.Operation) time.Duration {
	last := &op.Attempts[len(op.Attempts)-1]
	if last.BlockedAt == 0 || op.Return-op.Call < op.MinWait {
		return op.MinWait
	}
	last.Executed = last.BlockedAt
	last.Wall = last.BlockedWall
	return 0
}

// resolveChoice looks up what the node chose for an unanswered operation: the member that SPOP
// removed, or the ID that XADD assigned. Otherwise any member could be the missing one, and a few
// such operations would give the checker thousands of states.
func resolveChoice(op *facts.Operation, o *linearizability.Operation) {
	chooses := op.Args[0] == "SPOP" || (op.Args[0] == "XADD" && slices.Contains(op.Args, "*"))
	attempt := op.Applied()
	if !chooses || attempt == nil {
		return
	}
	mutation := attempt.Connection.By.Ledger.Mutation(int(attempt.Effect))
	var chosen string
	switch id, added := model.AddedID(mutation); {
	case added:
		chosen = id.String()
	case mutation.Kind == keyspace.Remove:
		members := wire.NewReader(mutation.Value)
		chosen = string(members.Prefixed(keyspace.MaxStringLength))
	default: // SPOP has emptied the set
		return
	}
	o.Outcome = linearizability.OK
	o.Return = attempt.Executed
	o.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: chosen}
}

// checkAttempts checks that replies match what the nodes did. A redirected or refused attempt was
// not executed, and an aborted transaction changed nothing. Clients retry only those, so no
// operation took effect twice. A node that is short of memory or of disk space still accepts DEL.
func checkAttempts(run *facts.Run, history []facts.Operation) {
	for i := range history {
		op := &history[i]
		for _, a := range op.Attempts {
			executed := a.Command != facts.Command{}
			// A node executes these before it finds that it must refuse or redirect them.
			triedFirst := a.Script || op.Blocking
			switch {
			case a.Harmless && (a.Effective || (executed && !triedFirst)):
				run.Failf("harmless refusal", "operation %d %q was redirected or refused on %s, but was also executed there",
					op.ID, op.Args, a.Connection.Name)
			case a.Idle && a.Effective:
				run.Failf("idle transaction", "operation %d %q did not run on %s, but changed data there",
					op.ID, op.Args, a.Connection.Name)
			case op.Args[0] == "DEL" && !a.Script && lacksRoom(a.Refusal):
				run.Failf("refused deletion", "operation %d %q would make room, but got %q", op.ID, op.Args, a.Refusal)
			}
		}
	}
}

// lacksRoom reports whether a refusal is due to maxmemory or to aof-disk-reserve.
func lacksRoom(refusal string) bool {
	return strings.HasPrefix(refusal, "OOM ") || strings.Contains(refusal, "aof-disk-reserve")
}
