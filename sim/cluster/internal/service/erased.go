package service

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// The checks find a lost write when a client reads or overwrites its key. No client can do that in
// a slot that is never served again, so this file looks for those writes in the remaining nodes.

// A version is the value that a write has given to a key.
type version struct {
	writer *facts.Operation
	digest uint64
}

// CountErased returns how many acknowledged writes to the unserved slots no running node has. It
// leaves out those that a client has found lost already.
func CountErased(run *facts.Run, state *topology.State, unserved *slots.Set, operations []facts.Operation) (count int) {
	var executed []*facts.Operation
	for i := range operations {
		op := &operations[i]
		if op.Keyed && unserved.Contains(op.Slot) && op.LastExecuted() != nil && !hasIntactMember(run, state, op.Slot) {
			executed = append(executed, op)
		}
	}
	slices.SortFunc(executed, func(a, b *facts.Operation) int {
		return cmp.Compare(a.LastExecuted().Executed, b.LastExecuted().Executed)
	})
	//unordered: the counts are summed
	for key, versions := range versionsByKey(executed) {
		kept := 0
		for _, n := range run.Nodes {
			if n.IsUp() {
				kept = max(kept, len(upTo(versions, n.Ledger.At(n.Ledger.Len())[key].Digest())))
			}
		}
		for _, v := range versions[kept:] {
			if v.writer.Answered {
				count++
			}
		}
	}
	return count
}

// hasIntactMember reports whether a slot's shard has an in-sync member that has never restarted.
// That has every acknowledged write, although a replica may not have applied the last ones.
func hasIntactMember(run *facts.Run, state *topology.State, slot slots.Slot) bool {
	shard, _ := state.Owner(slot)
	return !run.Async && slices.ContainsFunc(shard.InSync, func(id topology.NodeID) bool {
		n := run.Running(id)
		return n != nil && n.ID() == id && n.Boot() == 1
	})
}

// versionsByKey returns the versions of each key, without those that an operation has found rolled
// back. The operations must be in order of their execution.
func versionsByKey(operations []*facts.Operation) map[string][]version {
	versions := map[string][]version{}
	for _, op := range operations {
		write := op.Applied()
		if write == nil {
			if op.Answered && op.Args[0] == "GET" {
				versions[op.Args[1]] = upToValue(versions[op.Args[1]], op.Reply.Text)
			}
			continue
		}
		ledger, from := write.Connection.By.Ledger, int(write.Effect)
		mutation := ledger.Mutation(from)
		key := string(mutation.Key)
		if op.Answered && op.Args[0] == "SET" {
			versions[key] = upTo(versions[key], ledger.At(from)[key].Digest())
		}
		after := ledger.At(from + len(mutation.Append(nil)))
		versions[key] = append(versions[key], version{op, after[key].Digest()})
	}
	return versions
}

// upTo returns the versions up to the last one with a digest.
func upTo(versions []version, digest uint64) []version {
	for len(versions) > 0 && versions[len(versions)-1].digest != digest {
		versions = versions[:len(versions)-1]
	}
	return versions
}

// upToValue returns the versions without the last ones that have set another value.
func upToValue(versions []version, value string) []version {
	for len(versions) > 0 {
		if args := versions[len(versions)-1].writer.Args; args[0] != "SET" || args[2] == value {
			break
		}
		versions = versions[:len(versions)-1]
	}
	return versions
}
