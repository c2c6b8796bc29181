package command

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file has the commands on databases, which exist only in standalone mode. There Context.Slot
// is the slot of the client's database, also for a command without keys.

const (
	errFirstDatabase   Error = "ERR invalid first DB index"
	errSecondDatabase  Error = "ERR invalid second DB index"
	errClusterDisabled Error = "ERR This instance has cluster support disabled"
)

// standalone reports whether the node is in standalone mode.
func (c *Context) standalone() bool { return c.Databases > 0 }

// mode returns the mode as INFO and HELLO name it.
func (c *Context) mode() string {
	switch {
	case c.Session.Sentinel:
		return "sentinel"
	case c.standalone():
		return "standalone"
	}
	return "cluster"
}

// slotCommands are the commands that standalone mode refuses, because its clients know no slots.
// Some clients detect the mode by that refusal. The other CLUSTER commands manage the nodes.
var slotCommands = []string{
	"asking", "clusterscan", "cluster|slots", "cluster|shards", "cluster|keyslot", "cluster|countkeysinslot", "cluster|getkeysinslot", "cluster|slot-stats",
	"cluster|addslots", "cluster|addslotsrange", "cluster|delslots", "cluster|delslotsrange", "cluster|flushslots", "cluster|flushslot",
	"cluster|lockslotsrange", "cluster|unlockslotsrange",
	"cluster|setslot", "cluster|migrateslots", "cluster|getslotmigrations", "cluster|cancelslotmigrations", "cluster|migration",
}

// toolLibrary is the name that the subcommands of embernode give in CLIENT SETINFO.
const toolLibrary = "embernode"

// restrictSlotCommands makes slotCommands fail in standalone mode. The primary port refuses all of
// CLUSTER, because other clients detect the mode with CLUSTER NODES. Ember's own tools are exempt.
func restrictSlotCommands() {
	for _, name := range slotCommands {
		byFullName([]byte(name)).disableClusterIf((*Context).standalone)
	}
	for _, spec := range byFullName([]byte("cluster")).Subcommands {
		spec.disableClusterIf(func(c *Context) bool { return c.Session.PrimaryPort && c.Session.LibraryName != toolLibrary })
	}
}

// disableClusterIf makes a command fail as in Redis without cluster support, if disabled says so.
func (s *Spec) disableClusterIf(disabled func(*Context) bool) {
	run := s.Run
	s.Run = func(c *Context) {
		if disabled(c) {
			c.fail(errClusterDisabled)
			return
		}
		run(c)
	}
}

// database parses the number of a database, or writes an error reply.
func (c *Context) database(arg []byte) (int, bool) {
	index, ok := c.integer32(arg)
	if ok && (index < 0 || int(index) >= c.Databases) {
		c.fail(errDatabaseIndex)
		return 0, false
	}
	return int(index), ok
}

// changeDatabase implements SELECT in standalone mode.
func changeDatabase(c *Context) {
	if database, ok := c.database(c.Args[1]); ok {
		c.Session.Database = database
		c.Space.EndWindow() // the following keys were prefetched in the old database
		c.ok()
	}
}

func swapDatabases(c *Context) {
	if !c.standalone() {
		c.fail(errSwapDatabases)
		return
	}
	var pair [2]int
	for i, invalid := range []Error{errFirstDatabase, errSecondDatabase} {
		index, ok := keyspace.ParseInteger(c.Args[1+i])
		if !ok || index != int64(int32(index)) {
			c.fail(invalid)
			return
		}
		pair[i] = int(index)
	}
	switch space := c.allData(); {
	case min(pair[0], pair[1]) < 0 || max(pair[0], pair[1]) >= c.Databases:
		c.fail(errDatabaseIndex)
		return
	case !c.Server.SlotsAssigned(): // the node may yet become a replica
		c.fail(ErrLoading)
		return
	case pair[0] != pair[1]:
		c.Apply(space.Swap(pair[0], pair[1]))
	}
	c.ok()
}

func flushDatabase(c *Context) {
	switch {
	case !c.standalone():
		flushAll(c)
	case len(c.Args) > 2 || len(c.Args) == 2 && !isFlushMode(c.Args[1]):
		c.fail(errSyntax)
	case c.keyCount() == 0:
		c.Sessions.ForgetCaches()
		c.ok()
	default:
		c.Work += c.keyCount() * scanWork
		c.Apply(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: c.Slot})
		c.ok()
	}
}

func moveKey(c *Context) {
	if !c.standalone() {
		c.fail(errMove)
		return
	}
	key := c.Args[1]
	database, ok := c.database(c.Args[2])
	if !ok {
		return
	}
	if database == c.Session.Database {
		c.fail(errSameObject)
		return
	}
	to := c.Space.DatabaseSlot(database)
	name := bytes.Clone(key) // the Space recognizes a prefetched key by its address
	if _, found := c.find(key); !found {
		c.Reply.Int(0)
		return
	}
	if _, taken := c.findIn(to, name); taken {
		c.Reply.Int(0)
		return
	}
	c.SetEvent(eventUnnamed)
	c.applyDirected(keyspace.Rename, key, to, name)
	c.addMoveEvents(key, to)
	c.Reply.Int(1)
}

// addMoveEvents records the events of a key's move from the command's slot to another.
func (c *Context) addMoveEvents(key []byte, to slots.Slot) {
	c.inSlot(to, func() { c.addEvent(eventCreated, key) })
	c.addEvent("move_from", key)
	c.inSlot(to, func() { c.addEvent("move_to", key) })
}

// copyKeyTo implements COPY to another database.
func (c *Context) copyKeyTo(database int, replace bool) {
	key, to := c.Args[1], c.Space.DatabaseSlot(database)
	name := bytes.Clone(c.Args[2]) // the Space recognizes a prefetched key by its address
	if _, found := c.read(key); !found {
		c.Reply.Int(0)
		return
	}
	old, taken := c.findIn(to, name)
	if taken && !replace {
		c.Reply.Int(0)
		return
	}
	value, _ := c.Space.Peek(c.Slot, key)
	oldType, newType := old.Type(), value.Type()
	c.SetEvent(eventUnnamed)
	c.chargeValue(value)
	c.applyDirected(keyspace.Copy, key, to, name)
	c.inSlot(to, func() {
		c.addEvent(eventCreated, name)
		c.addEvent("copy_to", name)
		if taken {
			c.addOverwriteEvents(name, oldType, newType)
		}
	})
	c.Reply.Int(1)
}

// inSlot calls f with the slot of another database as the command's slot.
func (c *Context) inSlot(slot slots.Slot, f func()) {
	own := c.Slot
	c.Slot = slot
	f()
	c.Slot = own
}

// findIn is find for a key of another database.
func (c *Context) findIn(slot slots.Slot, key []byte) (value keyspace.Value, found bool) {
	c.inSlot(slot, func() { value, found = c.find(key) })
	return value, found
}

// keyCount returns the number of keys in the client's database, expired ones included.
func (c *Context) keyCount() int {
	if c.standalone() {
		return c.allData().Count(c.Slot)
	}
	return c.allData().Visible()
}

// keySlot returns the slot of a key of the client's database that the command does not declare.
func (c *Context) keySlot(key []byte) slots.Slot { return c.Space.KeySlot(c.Session.Database, key) }

// databaseFields returns the keyspace section of INFO in standalone mode.
func (c *Context) databaseFields() (fields []Field) {
	for database := range c.Databases {
		slot := c.Space.DatabaseSlot(database)
		if keys := c.Space.Count(slot); keys > 0 {
			expiring, mean := c.Space.ExpiringIn(slot)
			fields = append(fields, Field{"db" + strconv.Itoa(database), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", keys, expiring, max(mean-c.Wall, 0))})
		}
	}
	return fields
}
