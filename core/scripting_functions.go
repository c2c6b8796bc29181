package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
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
func (n *Node) functions() *script.Functions {
	if n.userFunctions == nil {
		if err := n.loadLibraries(); err != nil {
			panic("core: libraries that were taken before are refused: " + err.Error())
		}
	}
	return n.userFunctions
}

// loadLibraries builds the function engine from the libraries in the keyspace.
func (n *Node) loadLibraries() error {
	functions := script.NewFunctions(scriptHost{n}, command.Version, uint32(n.options.Random.Uint64()))
	codes, _ := rdb.Libraries(n.space.Libraries())
	err := functions.Restore(codes, true, true)
	if err == nil {
		n.userFunctions = functions
	}
	return err
}

// storeLibraries writes the engine's libraries to the keyspace, which logs and replicates them.
func (n *Node) noteLibraries() {
	body := []byte{}
	for _, library := range n.userFunctions.Libraries() {
		body = rdb.AppendLibrary(body, library.Code)
	}
	n.librariesSent = nil
	n.Apply(&keyspace.Mutation{Kind: keyspace.SetLibraries, Value: body})
}

// send sends the libraries to the other end of a migration before any other migration message, so
// that it has them before it serves the slots. It sends them once per stream, because data on an
// earlier stream may have been lost.
func (n *Node) sendLibraries(to wire.NodeID) {
	if n.librariesSent[n.cluster.StreamTo(to)] {
		return
	}
	codes, _ := rdb.Libraries(n.space.Libraries())
	for _, code := range codes {
		if len(code) <= wire.MaxFrame-wire.Overhead {
			n.cluster.Send(to, wire.KindLibrary, []byte(code))
		}
	}
	if n.librariesSent == nil || len(n.librariesSent) > maxStreamsNoted {
		n.librariesSent = map[step.StreamID]bool{}
	}
	n.librariesSent[n.cluster.StreamTo(to)] = true
}

// offer sends the libraries to the targets and new owners of this node's slots, because an empty
// slot moves without any migration message.
func (n *Node) offerLibraries(owned slots.Set) {
	if len(n.space.Libraries()) == 0 || n.follows() {
		return
	}
	offer := func(shard topology.Shard, known bool) {
		if known && shard.Primary != n.ID() {
			n.sendLibraries(shard.Primary)
		}
	}
	for _, mark := range n.State().OpenSlots() {
		if n.migrating.Contains(mark.Slot) {
			offer(n.State().Shard(mark.Target))
		}
	}
	given := owned.Subtract(n.owned)
	for slot, ok := given.Next(0); ok; slot, ok = given.Next(slot + 1) {
		offer(n.State().Owner(slot))
	}
}

// maxStreamsNoted limits the size of librarySender.sent.
const maxStreamsNoted = 1000

// receiveLibrary loads a library from the other end of a migration, unless its name or one of its
// functions' names is taken: what an operator loaded into this shard wins.
func (n *Node) receiveLibrary(code []byte) {
	switch {
	case n.Loading() || n.follows():
	case n.standsStill():
		n.offered = append(n.offered, string(code))
	default:
		if _, err := n.functions().Load(string(code), false); err == nil {
			n.noteLibraries()
		}
	}
}

// LoadLibrary implements command.Functions.
func (n *Node) LoadLibrary(code []byte, replace bool) (name string, err error) {
	if name, err = n.functions().Load(string(code), replace); err == nil {
		n.noteLibraries()
	}
	return name, err
}

// DeleteLibrary implements command.Functions.
func (n *Node) DeleteLibrary(name []byte) bool {
	deleted := n.functions().Delete(string(name))
	if deleted {
		n.noteLibraries()
	}
	return deleted
}

// FlushLibraries implements command.Functions.
func (n *Node) FlushLibraries() {
	if len(n.functions().Libraries()) > 0 {
		n.Apply(&keyspace.Mutation{Kind: keyspace.SetLibraries})
		n.userFunctions = nil // this also frees the functions' Lua state
	}
}

// RestoreLibraries implements command.Functions.
func (n *Node) RestoreLibraries(codes []string, flush, replace bool) error {
	err := n.functions().Restore(codes, flush, replace)
	if err == nil {
		n.noteLibraries()
	}
	return err
}

// Libraries implements command.Functions.
func (n *Node) Libraries() (all []command.Library) {
	for _, library := range n.functions().Libraries() {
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
	if !n.standsStill() {
		return running, false
	}
	return command.RunningFunction{
		Name: n.script.engine.Running(), Command: n.script.command, Milliseconds: (n.at.Now - n.script.began).Milliseconds(),
	}, true
}
