package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/script"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file manages function libraries. They are data of the shard: each change is a mutation that
// lists all libraries, so the data log, replicas and RDB files have them. The engine is built from
// those data on first use.

// functionEngine returns the engine with the libraries, building it if necessary.
func (sr *scriptRunner) functionEngine() *script.Functions {
	if sr.functions == nil {
		if err := sr.loadLibraries(); err != nil {
			panic("core: stored libraries were rejected: " + err.Error())
		}
	}
	return sr.functions
}

// loadLibraries builds the function engine from the libraries in the keyspace.
func (sr *scriptRunner) loadLibraries() error {
	functions := script.NewFunctions(sr.host, command.Version, uint32(sr.options.Random.Uint64()))
	codes, _ := rdb.Libraries(sr.space.Libraries())
	err := functions.Restore(codes, true, true)
	if err == nil {
		sr.functions = functions
	}
	return err
}

// storeLibraries writes the engine's libraries to the keyspace, which logs and replicates them.
func (n *Node) storeLibraries() {
	body := []byte{}
	for _, library := range n.scripts.functions.Libraries() {
		body = rdb.AppendLibrary(body, library.Code)
	}
	n.libraries.sent = nil
	n.Apply(&keyspace.Mutation{Kind: keyspace.SetLibraries, Value: body})
}

// librarySender sends the function libraries to the shards that get slots from this one.
type librarySender struct {
	// sent holds the streams on which the current libraries have been sent.
	sent map[step.StreamID]bool

	cluster *membership.Node
	space   *keyspace.Space
	store   *store.Store
	slots   *slotRoles
}

// send sends the libraries to the other end of a migration before any other migration message, so
// that it has them before it serves the slots. It sends them once per stream, because data on an
// earlier stream may have been lost.
func (l *librarySender) send(to wire.NodeID) {
	if l.sent[l.cluster.StreamTo(to)] {
		return
	}
	codes, _ := rdb.Libraries(l.space.Libraries())
	for _, code := range codes {
		if len(code) <= wire.MaxFrame-wire.Overhead {
			l.cluster.Send(to, wire.KindLibrary, []byte(code))
		}
	}
	if l.sent == nil || len(l.sent) > maxStreamsNoted {
		l.sent = map[step.StreamID]bool{}
	}
	l.sent[l.cluster.StreamTo(to)] = true
}

// offer sends the libraries to the targets and new owners of this node's slots, because an empty
// slot moves without any migration message.
func (l *librarySender) offer(owned slots.Set) {
	if len(l.space.Libraries()) == 0 || l.store.Status.Replica() {
		return
	}
	offer := func(shard topology.Shard, known bool) {
		if known && shard.Primary != l.cluster.ID() {
			l.send(shard.Primary)
		}
	}
	for _, open := range l.cluster.State().OpenSlots() {
		if l.slots.migrating.Contains(open.Slot) {
			offer(l.cluster.State().Shard(open.Target))
		}
	}
	given := owned.Subtract(l.slots.owned)
	for slot, ok := given.Next(0); ok; slot, ok = given.Next(slot + 1) {
		offer(l.cluster.State().Owner(slot))
	}
}

// maxStreamsNoted limits the size of librarySender.sent.
const maxStreamsNoted = 1000

// receiveLibrary loads a library from the other end of a migration, unless its name or one of its
// functions' names is taken: what an operator loaded into this shard wins.
func (n *Node) receiveLibrary(code []byte) {
	switch {
	case n.Loading() || n.store.Status.Replica():
	case n.scripts.suspended():
		n.scripts.deferredLibraries = append(n.scripts.deferredLibraries, string(code))
	default:
		if _, err := n.scripts.functionEngine().Load(string(code), false); err == nil {
			n.storeLibraries()
		}
	}
}

// LoadLibrary implements command.Functions.
func (n *Node) LoadLibrary(code []byte, replace bool) (name string, err error) {
	if name, err = n.scripts.functionEngine().Load(string(code), replace); err == nil {
		n.storeLibraries()
	}
	return name, err
}

// DeleteLibrary implements command.Functions.
func (n *Node) DeleteLibrary(name []byte) bool {
	deleted := n.scripts.functionEngine().Delete(string(name))
	if deleted {
		n.storeLibraries()
	}
	return deleted
}

// FlushLibraries implements command.Functions.
func (n *Node) FlushLibraries() {
	if len(n.scripts.functionEngine().Libraries()) > 0 {
		n.Apply(&keyspace.Mutation{Kind: keyspace.SetLibraries})
		n.scripts.functions = nil // this also frees the functions' Lua state
	}
}

// RestoreLibraries implements command.Functions.
func (n *Node) RestoreLibraries(codes []string, flush, replace bool) error {
	err := n.scripts.functionEngine().Restore(codes, flush, replace)
	if err == nil {
		n.storeLibraries()
	}
	return err
}

// Libraries implements command.Functions.
func (n *Node) Libraries() (all []command.Library) {
	for _, library := range n.scripts.functionEngine().Libraries() {
		described := command.Library{Name: library.Name, Code: library.Code}
		for _, function := range library.Functions {
			described.Functions = append(described.Functions, command.LibraryFunction{
				Name: function.Name, Description: function.Description, Flags: function.Flags.Names(),
			})
		}
		all = append(all, described)
	}
	return all
}

// RunningFunction implements command.Functions.
func (n *Node) RunningFunction() (running command.RunningFunction, ok bool) {
	if !n.scripts.suspended() {
		return running, false
	}
	return command.RunningFunction{
		Name: n.scripts.running.engine.Running(), Command: n.scripts.running.command, Milliseconds: (n.at.Now - n.scripts.running.began).Milliseconds(),
	}, true
}
