// Package dumplog converts an RDB file into the records of a new data log, which is how a node
// loads a dump. The server and the simulator both use it. It is an implementation package and no
// API: its names can change in any release.
//
// A dump is the node's own if it is from the node's cluster, and this node or a member of its shard
// wrote it. Its labels then say which of its keys are stale by now, and its position lets the
// members of a shard find the newest of their dumps. Any other dump is foreign: it has no position,
// and its keys become the contents of the node's slots.
package dumplog

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Converter converts one file. Set its first fields, and call Convert and then End.
type Converter struct {
	Reader *rdb.FileReader
	// State is the configuration of the node that loads the file, and Node its ID.
	State *topology.State
	Node  topology.NodeID
	// Databases is the number of databases, if the node is about to raise that of State.
	Databases int
	// Foreign makes the dump count as foreign, whatever it says about its origin.
	Foreign bool
	// Write is called with each record, which is borrowed for the call.
	Write func(position uint64, record []byte) error

	// Own is set if the dump is the node's own.
	Own bool
	// Position is the position that the node's own dump names. The last record holds it.
	Position datalog.AppliedPosition

	log datalog.Log
	// pending is the approximate size of the mutations that are in no record yet.
	pending int
}

// recordSize is the approximate size of a record.
const recordSize = 128 << 10

// Convert reads the whole file, and writes all records but the last. Keys that have expired by
// wall, in Unix milliseconds, are left out.
func (c *Converter) Convert(wall int64) error {
	r := c.Reader
	r.Wall = wall
	r.Wanted = c.slotsForKeys()
	r.Databases = max(c.State.Databases(), c.Databases)
	r.OnOrigin = c.setOrigin
	c.log.Open(0, datalog.Numbers{})
	c.log.Add(datalog.KindRewriteBegin, 1, func(dst []byte) []byte { return wire.AppendBool(dst, false) })
	if err := r.Read(c.add); err != nil {
		return err
	}
	return c.flush()
}

// End writes the record that completes the log, and returns its position.
func (c *Converter) End() (last uint64, err error) {
	body := wire.AppendUvarint(nil, uint64(c.Reader.Survey.Keys))
	if c.Own {
		body = c.Position.Append(body)
	}
	last = c.log.Add(datalog.KindRewriteEnd, len(body), func(dst []byte) []byte { return append(dst, body...) })
	return last, c.flush()
}

// slotsForKeys returns the slots whose keys the node takes from a foreign dump: its own and the
// unassigned ones.
func (c *Converter) slotsForKeys() (wanted slots.Set) {
	own, _ := c.State.ShardOf(c.Node)
	for slot := slots.Slot(0); slot.Valid(); slot++ {
		if owner, assigned := c.State.Owner(slot); !assigned || owner.ID == own.ID {
			wanted.Add(slot)
		}
	}
	return wanted
}

// setOrigin logs what the node's own dump says about its keys.
func (c *Converter) setOrigin(origin rdb.Origin) {
	own, _ := c.State.ShardOf(c.Node)
	c.Own = !c.Foreign && origin.Cluster == c.State.Cluster && (origin.Shard == own.ID || origin.Node == c.Node)
	if !c.Own {
		return
	}
	c.Position = datalog.AppliedPosition{Shard: origin.Shard, Epoch: origin.Epoch, Number: origin.Number}
	// The configuration may be outdated. The node compares the labels with the current one later.
	c.Reader.Wanted = slots.All()
	ownership := datalog.Ownership{Cluster: origin.Cluster}
	c.log.Add(datalog.KindOwnership, 0, ownership.Append)
	c.log.Write(&origin.Labels)
	for i := range origin.Staged {
		c.log.Write(&origin.Staged[i])
	}
}

// add appends a mutation, and flushes once there is enough for a record.
func (c *Converter) add(e *keyspace.Mutation) error {
	e.Standalone = c.Reader.Databases > 0
	c.log.Write(e)
	c.pending += len(e.Key) + len(e.Value)
	if c.pending < recordSize {
		return nil
	}
	return c.flush()
}

// flush seals the current record, and writes all that are not written yet.
func (c *Converter) flush() error {
	c.pending = 0
	c.log.Seal()
	for {
		position, record, ok := c.log.Next()
		if !ok {
			return nil
		}
		if err := c.Write(position, record); err != nil {
			return err
		}
		c.log.Persisted(position)
	}
}
