package command

import (
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Context is what a command runs in. A node has one and sets it up anew for each command.
type Context struct {
	// Args are the command's name and arguments.
	Args [][]byte
	// Row is the row being run.
	Row *Row
	// Reply takes the reply. A command writes exactly one, unless it leaves that to Propose.
	Reply *resp.Writer
	// Space is for reading: Apply changes it.
	Space *keyspace.Space
	// Slot is the slot of the keys. It means nothing if the command has none.
	Slot slots.Slot
	// Wall is the time of the command, in Unix milliseconds, the same from its start to its end.
	Wall    int64
	Session *session.Session
	// Sessions are all open ones, that of the command among them.
	Sessions *session.Registry
	// Users are those who may log in.
	Users *acl.List
	// Settings are what CONFIG SET changes, Statistics what the commands have been counted by.
	Settings   *settings.Settings
	Statistics *Statistics
	Server     Server
	// InTransaction says that the command is run by EXEC, or by a script, InScript that it is by a script.
	InTransaction, InScript bool
	// Unmuted is where CLIENT REPLY ON answers when Reply leads nowhere.
	Unmuted *resp.Writer
	// Replica says that the node does not own the data: a key past its time is hidden and not deleted.
	Replica bool
	// MaxStringLength bounds the strings that commands may make, in bytes (proto-max-bulk-len). 0 stands for Redis's own
	// 512 MiB, which is also the most that there can be.
	MaxStringLength int
	// LastSave is when the data was last saved to disk as a whole, or else when the node started, in Unix milliseconds.
	LastSave int64
	Counts   Counts
	// Events is nil as long as nobody wants to hear of changes.
	Events *Events
	// Marks counts rare paths; it may be nil.
	Marks *marks.Set

	// event is what changes are called, if not as the Row has it. It means nothing while Events is nil, and is empty between commands else.
	event Event
	// scratch takes the digits of integers, so that replies need no memory of their own.
	scratch [keyspace.MaxIntegerLength]byte
	// request is what the access control list is asked.
	request acl.Request
	// keys collects the keys that SCAN, KEYS and CLUSTER GETKEYSINSLOT find. Empty between commands.
	keys [][]byte
	// effect is the one being applied: it is lent by its address, and must not be made anew for that each time.
	effect keyspace.Effect
	// elements takes the elements that an effect on a collection carries.
	elements []byte
	// encoder writes payloads, for DUMP.
	encoder rdb.Encoder

	// Work accumulates the work that commands do beyond reading arguments and writing replies, in
	// units of one Lua instruction. Only differences are meaningful, because it may wrap around.
	Work int
}

// Counts count what commands did, over the life of the Context.
type Counts struct {
	// Hits and Misses count the keys that reading commands found, and those that they did not.
	Hits, Misses uint64
	// Expired counts the keys that commands found past their time and deleted.
	Expired uint64
	// ExpiredFields counts the fields of hashes that commands found past their time and deleted.
	ExpiredFields uint64
}

// note counts a key that a reading command has looked for.
func (c *Counts) note(found bool) {
	if found {
		c.Hits++
	} else {
		c.Misses++
	}
}

// Apply has the node change the data.
func (c *Context) Apply(e keyspace.Effect) {
	c.effect = e
	c.applyEffect()
}

// applyEffect is Apply for who has written into effect.
func (c *Context) applyEffect() {
	c.Server.Apply(&c.effect)
	c.effect.Key, c.effect.Value = nil, nil
}

// Propose leaves the reply to the node, which gives it once the change of the configuration is decided.
func (c *Context) Propose(change topology.Command) { c.Server.Propose(c, change) }

// ProposalReply returns the reply to a command whose change of the configuration has been decided. A Batch is answered as the
// one command that it comes from: with the first of its errors. A BeginMigration alone comes from CLUSTER MIGRATION IMPORT, which tells its name. The
// state is that with which it came into force.
func ProposalReply(change topology.Command, result topology.Result, state *topology.State) []byte {
	var w resp.Writer
	err := result.Err
	for i := 0; i < len(result.Each) && err == nil; i++ {
		err = result.Each[i].Err
	}
	bump, isBump := change.(topology.BumpEpoch)
	move, isImport := change.(topology.BeginMigration)
	switch {
	case err != nil:
		w.Error(err.Error())
	case isBump:
		word, epoch := "STILL ", bump.Epoch
		if result.Changed {
			shard, _ := state.Shard(bump.Shard)
			word, epoch = "BUMPED ", shard.Epoch
		}
		w.Simple(word + strconv.FormatUint(epoch, 10))
	case isImport:
		w.BulkString(move.Name.String())
	default:
		w.Simple("OK")
	}
	return w.Buf
}

// OutcomeReply returns the reply to a command that has nothing to tell but whether it has failed.
func OutcomeReply(err error) []byte {
	var w resp.Writer
	if err != nil {
		w.Error(err.Error())
	} else {
		w.Simple("OK")
	}
	return w.Buf
}

// CountReply returns the reply to a command that was carried out elsewhere and tells how many things that has changed.
func CountReply(count int, err error) []byte {
	if err != nil {
		return OutcomeReply(err)
	}
	var w resp.Writer
	w.Int(int64(count))
	return w.Buf
}

// ErrLoading is the error for a command on data that are not all there yet.
const ErrLoading Error = "LOADING Redis is loading the dataset in memory"

// LogFailed is the error for a command that needs the log when that has failed.
func LogFailed(reason string) error {
	return Error("MISCONF Errors writing to the AOF file: " + reason)
}

const errSaveFailed Error = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may modify the data set are disabled, " +
	"because this instance is configured to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for " +
	"details about the RDB error."

// SaveFailed is the error for a write while the keys cannot be saved as save asks for it.
func SaveFailed() error { return errSaveFailed }

// read returns the value of a key for a command that reads it, and counts whether it was there. That is a use of the key,
// unless the command or the client leaves no trace.
func (c *Context) read(key []byte) (keyspace.Value, bool) {
	var value keyspace.Value
	var found bool
	if c.Row.NoTouch || c.Session.NoTouch && c.Row.Name != "touch" {
		value, found = c.Space.Peek(c.Slot, key)
	} else {
		value, found = c.Space.Use(c.Slot, key)
	}
	if value.Due(c.Wall) {
		value, found = c.overdue(key, value)
	}
	if c.Counts.note(found); !found && c.Events != nil && c.event != eventUnnamed {
		c.tells(eventMissed, key)
	}
	return value, found
}

// find returns the value of a key. One that is past its time is deleted, if the node owns it, and reported absent. To change
// the key by an effect will be a use of it, to find it is none.
func (c *Context) find(key []byte) (keyspace.Value, bool) {
	value, found := c.Space.Peek(c.Slot, key)
	if value.Due(c.Wall) {
		return c.overdue(key, value)
	}
	return value, found
}

// overdue is what a command finds at a key that is past its time, or that of a field: nothing, or a hash without some of its fields.
func (c *Context) overdue(key []byte, value keyspace.Value) (keyspace.Value, bool) {
	if !value.Expired(c.Wall) {
		return c.removeEnded(key, value), true
	}
	c.expire(c.Slot, key)
	return keyspace.Value{}, false
}

// touch makes a look-up that has changed nothing a use of the key.
func (c *Context) touch(key []byte) {
	if !c.Session.NoTouch {
		c.Space.Use(c.Slot, key)
	}
}

// expire deletes a key that is past its time, unless the node has to leave that to its primary.
func (c *Context) expire(slot slots.Slot, key []byte) {
	if c.Replica {
		return
	}
	c.Counts.Expired++
	before := c.Calls(EventExpired)
	c.Apply(keyspace.Effect{Kind: keyspace.Delete, Slot: slot, Key: key})
	c.Calls(before)
}

// delete removes a key and reports whether it was there.
func (c *Context) delete(key []byte) bool {
	if _, ok := c.find(key); !ok {
		return false
	}
	c.Apply(keyspace.Effect{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	return true
}

// findString is find for a command that works on strings only. It reports not ok, after an error reply, if the value is of
// another type.
func (c *Context) findString(key []byte) (value keyspace.Value, found, ok bool) {
	value, found = c.find(key)
	return value, found, c.isString(value, found)
}

// readString is read for a command that works on strings only. It reports not ok, after an error reply, if the value is of
// another type.
func (c *Context) readString(key []byte) (value keyspace.Value, found, ok bool) {
	value, found = c.read(key)
	return value, found, c.isString(value, found)
}

func (c *Context) isString(value keyspace.Value, found bool) bool {
	if !found || value.Type() == keyspace.String {
		return true
	}
	c.fail(errWrongType)
	return false
}

// maxStringLength returns the bound on the strings that commands make, in bytes.
func (c *Context) maxStringLength() int {
	if c.MaxStringLength == 0 {
		return keyspace.MaxStringLength
	}
	return min(c.MaxStringLength, keyspace.MaxStringLength)
}

// ok writes the reply of a command that has nothing to tell.
func (c *Context) ok() { c.Reply.OK() }

// fail writes an error reply.
func (c *Context) fail(err error) { c.Reply.Error(err.Error()) }

// value writes the value of a string.
func (c *Context) value(v keyspace.Value) { c.Reply.Bulk(v.Bytes(&c.scratch)) }

// integer reads an argument as a signed 64-bit integer, or writes an error reply.
func (c *Context) integer(arg []byte) (int64, bool) {
	number, ok := keyspace.ParseInteger(arg)
	if !ok {
		c.fail(errNotInteger)
	}
	return number, ok
}

// integer32 reads an argument as a signed 32-bit integer, or writes an error reply.
func (c *Context) integer32(arg []byte) (int32, bool) {
	number, ok := c.integer(arg)
	if !ok {
		return 0, false
	}
	if number < math.MinInt32 || number > math.MaxInt32 {
		c.fail(errNotInteger32)
		return 0, false
	}
	return int32(number), true
}
