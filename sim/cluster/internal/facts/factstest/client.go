package factstest

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Connect returns a new connection to the node, which takes snapshots.
func (n *Node) Connect() *facts.Connection {
	return &facts.Connection{Name: "connection", By: n.Facts, Snapshotting: true}
}

// Execute executes the next command of a connection, which makes some mutations. It takes 1 ms.
func (n *Node) Execute(conn *facts.Connection, mutations ...*keyspace.Mutation) facts.Sent {
	sent := facts.Sent{Log: conn, Ordinal: uint64(len(conn.Commands) + 1)}
	n.run.Clock += time.Millisecond
	n.Facts.Execute(0, sent.Ordinal, conn)
	for _, mutation := range mutations {
		n.Facts.Apply(0, sent.Ordinal, conn, mutation)
		n.Data.Apply(*mutation)
	}
	return sent
}

// Answer executes an operation and adds it to Run.End. An empty reply stands for nil.
func (n *Node) Answer(words, reply string, mutations ...*keyspace.Mutation) *facts.Operation {
	end, call := &n.run.End, n.run.Clock
	sent := n.Execute(n.Connect(), mutations...)
	n.run.Clock += time.Millisecond
	op := facts.Operation{
		ID: len(end.Operations), Args: strings.Fields(words), Call: call, Return: n.run.Clock,
		Answered: true, ReadOnly: len(mutations) == 0,
		Reply:    linearizability.Reply{Kind: linearizability.Bulk, Text: reply},
		Attempts: []facts.Attempt{{Command: sent.Log.Command(sent.Ordinal), At: call, Connection: sent.Log}},
	}
	switch reply {
	case "":
		op.Reply.Kind = linearizability.Nil
	case "OK":
		op.Reply.Kind = linearizability.Status
	}
	n.run.Clock++
	end.Operations = append(end.Operations, op)
	return &end.Operations[op.ID]
}

// Finish emits Run.End.
func (r *Run) Finish() { r.Ended.Emit(&r.End) }
