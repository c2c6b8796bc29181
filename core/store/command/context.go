package command

import (
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// Context is the environment in which a command runs. A node has one, and updates it for each
// command.
type Context struct {
	// Args are the command's name and arguments.
	Args [][]byte
	// Spec describes the running command.
	Spec *Spec
	// Reply receives the reply. A command writes exactly one, unless it leaves that to the Server.
	Reply *resp.Writer
	// Space is the keyspace. Commands read the keys that they name directly, and anything else
	// through allData. They change it through Apply.
	Space *keyspace.Space
	// Slot is the slot of the command's keys. It is undefined if there are none, except in
	// standalone mode, where it is always the slot of the client's database.
	Slot slots.Slot
	// Databases is the number of databases in standalone mode, and 0 in cluster mode.
	Databases int
	// Wall is the time of the command in Unix milliseconds. It does not advance while the command
	// runs.
	Wall    int64
	Session *session.Session
	// Sessions holds all open sessions, including Session.
	Sessions *session.Registry
	// Sentinel is set in standalone mode.
	Sentinel Sentinel
	// Users is the access control list.
	Users *acl.List
	// Settings are the values that CONFIG SET changes.
	Settings *settings.Settings
	// Statistics holds the per-command statistics.
	Statistics *Statistics
	// Server is the node that runs the commands.
	Server Server
	// InTransaction is set if EXEC or a script runs the command. InScript is set if a script does.
	InTransaction, InScript bool
	// Unmuted is the client's real writer. CLIENT REPLY ON uses it while Reply discards output.
	Unmuted *resp.Writer
	// NoCaching is set while a write may never commit. PFCOUNT then does not store its result,
	// because its reply would wait for that.
	NoCaching bool
	// MaxStringLength limits the strings that commands create, in bytes (proto-max-bulk-len). 0
	// means Redis's default of 512 MiB, which is also the maximum.
	MaxStringLength int
	// LastSave is the time of the last complete save, or else of the node's start, in Unix
	// milliseconds.
	LastSave int64
	Counts   Counts
	// Events is nil while keyspace notifications are disabled.
	Events *Events
	// Marks counts rare paths; it may be nil.
	Marks *marks.Set

	// event overrides the Spec's event name. It is ignored while Events is nil, and is otherwise
	// empty between commands.
	event Event
	// scratch holds the digits of integers, so that replies do not allocate.
	scratch [keyspace.MaxIntegerLength]byte
	// dropped is the buffer of a large mutation's Value; see DroppedBuffer. While the Value is
	// being built, its length is the offset at which the Value starts.
	dropped []byte
	// scriptCall is the running EVAL or FCALL. It lives here to avoid an allocation.
	scriptCall ScriptCall
	// request is reused for ACL checks.
	request acl.Request
	// keys collects the keys that SCAN and CLUSTER GETKEYSINSLOT find. It is empty between
	// commands.
	keys [][]byte
	// mutation is the mutation being applied. It is passed by address, and lives here to avoid an
	// allocation.
	mutation keyspace.Mutation
	// elements is the buffer for the elements of a collection mutation.
	elements []byte
	// copies backs the result of newElementCopies.
	copies copyMemory
	// selected is for what the patterns of SORT select, while copies holds the elements.
	selected copyMemory
	// encoded is the buffer for a payload, or for a value that is being copied; see keepEncoded.
	encoded []byte
	// infoFields backs the fields of one section of INFO.
	infoFields []Field
	// sources holds the inputs of a union, intersection or difference. It is zero between commands.
	sources [fewSets]source
	// registers is the buffer in which a HyperLogLog is changed.
	registers []byte
	// geo is nil until the first geo search.
	geo *geoRoom
	// fieldTimeRoom backs the Value of a short ExpireFields.
	fieldTimeRoom [64]byte
	// oneStream is reused by XREAD and XREADGROUP.
	oneStream streamStart
	// fewIDs backs the IDs in the arguments of a stream command.
	fewIDs [fewEntries]keyspace.StreamID
	// lastID is the stream ID that was written last.
	lastID formattedID
	// encoder encodes the payloads of DUMP, and decoder decodes those of RESTORE.
	encoder rdb.Encoder
	decoder rdb.Decoder

	// Work accumulates the work that commands do beyond reading arguments and writing replies, in
	// units of one Lua instruction. Only differences are meaningful, because it may wrap around.
	Work int
}

// Counts are counters over the lifetime of the Context.
type Counts struct {
	// Hits and Misses count the keys that read commands found and did not find.
	Hits, Misses uint64
	// Expired counts the expired keys that commands deleted.
	Expired uint64
	// ExpiredFields counts the expired hash fields that commands deleted.
	ExpiredFields uint64
}

// recordLookup counts a hit or a miss.
func (c *Counts) recordLookup(found bool) {
	if found {
		c.Hits++
	} else {
		c.Misses++
	}
}

// Apply applies a mutation through the node.
func (c *Context) Apply(e keyspace.Mutation) {
	c.mutation = e
	c.applyMutation()
}

// applyMutation applies the mutation that the caller has stored in c.mutation.
func (c *Context) applyMutation() {
	c.Server.Apply(&c.mutation)
	c.mutation.Key, c.mutation.Value = nil, nil
}

// Propose proposes a configuration change. The node replies to the client once it is committed.
func (c *Context) Propose(change topology.Command) { c.Server.Propose(c, change) }

// ProposalReply returns the reply to a command whose configuration change has been committed. state
// is the configuration in which it was applied. A Batch comes from a single command, so the reply
// is its first error. A BeginMigration outside a Batch comes from CLUSTER MIGRATION IMPORT, which
// returns the migration's name.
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

// OutcomeReply returns OK, or err as an error reply.
func OutcomeReply(err error) []byte {
	var w resp.Writer
	if err != nil {
		w.Error(err.Error())
	} else {
		w.Simple("OK")
	}
	return w.Buf
}

// CountReply returns count as an integer reply, or err as an error reply.
func CountReply(count int, err error) []byte {
	if err != nil {
		return OutcomeReply(err)
	}
	var w resp.Writer
	w.Int(int64(count))
	return w.Buf
}

// ErrLoading is the error for a command that needs data that is still being loaded.
const ErrLoading Error = "LOADING Redis is loading the dataset in memory"

// LogFailed returns the error for a command that needs the data log after it has failed.
func LogFailed(reason string) error { return errorreply.LogFailed(reason) }

const errSaveFailed Error = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may modify the data set are disabled, " +
	"because this instance is configured to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for " +
	"details about the RDB error."

// SaveFailed returns the error for a write while the snapshots that the save setting asks for are
// failing.
func SaveFailed() error { return errSaveFailed }

// allData returns the keyspace for a read that the command's keys do not cover, and makes the reply
// depend on all writes. The command's Spec must say that it UsesData.
func (c *Context) allData() *keyspace.Space {
	c.Server.BeforeUndeclaredRead()
	return c.Space
}

// read looks up a key for a command that reads it, and counts the hit or miss. It updates the key's
// LRU or LFU data, unless the command or the client is NoTouch.
func (c *Context) read(key []byte) (keyspace.Value, bool) {
	var value keyspace.Value
	var found bool
	if c.Spec.NoTouch || c.Session.NoTouch && c.Spec.Name != "touch" {
		value, found = c.Space.Peek(c.Slot, key)
	} else {
		value, found = c.Space.Use(c.Slot, key)
	}
	if value.AnyExpired(c.Wall) {
		value, found = c.handleExpired(key, value)
	}
	if c.Counts.recordLookup(found); !found && c.Events != nil && c.event != eventUnnamed {
		c.addEvent(eventMissed, key)
	}
	return value, found
}

// find looks up a key for a command that may write it. An expired key is reported as absent, and
// deleted unless the node hides it. find does not update LRU or LFU data; a later mutation does.
func (c *Context) find(key []byte) (keyspace.Value, bool) {
	value, found := c.Space.Peek(c.Slot, key)
	if value.AnyExpired(c.Wall) {
		return c.handleExpired(key, value)
	}
	return value, found
}

// handleExpired handles a key that has expired or has expired fields. It returns nothing, or the
// hash that remains.
func (c *Context) handleExpired(key []byte, value keyspace.Value) (keyspace.Value, bool) {
	if !value.Expired(c.Wall) {
		return c.handleExpiredFields(key, value), true
	}
	c.expire(c.Slot, key)
	return keyspace.Value{}, false
}

// touch updates a key's LRU or LFU data for a write command that changed nothing.
func (c *Context) touch(key []byte) {
	if !c.Session.NoTouch {
		c.Space.Use(c.Slot, key)
	}
}

// expire deletes an expired key, or hides it if the node must not delete it.
func (c *Context) expire(slot slots.Slot, key []byte) {
	if c.Server.MustHideExpired() {
		c.hide(slot, key)
		return
	}
	c.Counts.Expired++
	before := c.SetEvent(EventExpired)
	c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key})
	c.SetEvent(before)
}

// delete deletes a key and reports whether it existed.
func (c *Context) delete(key []byte) bool {
	if _, ok := c.find(key); !ok {
		return false
	}
	c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	return true
}

// findString is find for string commands. For any other type it writes WRONGTYPE and returns !ok.
func (c *Context) findString(key []byte) (value keyspace.Value, found, ok bool) {
	value, found = c.find(key)
	return value, found, c.isString(value, found)
}

// readString is read for string commands. For any other type it writes WRONGTYPE and returns !ok.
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

// maxStringLength returns the limit on the strings that commands create, in bytes.
func (c *Context) maxStringLength() int {
	if c.MaxStringLength == 0 {
		return keyspace.MaxStringLength
	}
	return min(c.MaxStringLength, keyspace.MaxStringLength)
}

// mayAllocate reports whether there is memory for bytes that the size of the request does not show,
// or writes an error reply.
func (c *Context) mayAllocate(bytes int64) bool {
	if bytes > 0 && !c.Server.HasRoom(int(bytes)) {
		c.fail(OutOfMemory())
		return false
	}
	return true
}

// keepEncoded keeps a buffer for the next command, unless it is large.
func (c *Context) keepEncoded(buffer []byte) {
	const maxKept = 512 << 10
	if cap(buffer) <= maxKept {
		c.encoded = buffer[:0]
	}
}

// ok writes the reply OK.
func (c *Context) ok() { c.Reply.OK() }

// fail writes an error reply.
func (c *Context) fail(err error) { c.Reply.Error(err.Error()) }

// value writes a string value.
func (c *Context) value(v keyspace.Value) {
	text := v.Bytes(&c.scratch)
	if len(text) <= alwaysCopied || !c.attach(v) {
		c.Reply.Bulk(text)
	}
}

// alwaysCopied is a length up to which no string is attached. It spares short ones the call.
const alwaysCopied = 2 << 10

// attach writes a string without copying it, if it is long and goes straight to the client.
func (c *Context) attach(v keyspace.Value) bool {
	if c.Reply != c.Unmuted {
		return false
	}
	text := v.Frozen()
	if text == nil {
		return false
	}
	c.Server.AttachBulk(text)
	return true
}

// integer parses a signed 64-bit integer, or writes an error reply.
func (c *Context) integer(arg []byte) (int64, bool) {
	number, ok := keyspace.ParseInteger(arg)
	if !ok {
		c.fail(errNotInteger)
	}
	return number, ok
}

// integer32 parses a signed 32-bit integer, or writes an error reply.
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
