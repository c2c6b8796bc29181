package export

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/topology"
)

// List owns the running exports.
type List struct {
	// Rounds counts the calls of Continue that have left no value awaited. After each, the commands
	// that Hold has held may be able to run.
	Rounds uint64
	// Behind is set while writes must wait for the readers, and CatchUps counts how often that has
	// ended.
	Behind   bool
	CatchUps uint64

	list []*export
	// behindSince is when Behind was last set.
	behindSince time.Duration

	clients *clients.Table
	cluster *membership.Node
	log     *datalog.Log
	at      *step.Current
	space   *keyspace.Space
	out     *replies.Out
	random  *random.Stream
	points  marks.Buggify
	budget  Budget
}

// NewList returns an empty list. An export waits until log has committed the writes that it shows.
func NewList(e *env.Env, table *clients.Table, log *datalog.Log, budget Budget) List {
	return List{
		clients: table, cluster: e.Cluster, log: log, at: e.At, space: e.Space, out: e.Replies, random: e.Random,
		points: e.Points, budget: budget,
	}
}

// Len returns the number of running exports.
func (l *List) Len() int { return len(l.list) }

// Before must be called before a mutation is applied.
func (l *List) Before(mutation *keyspace.Mutation) {
	for _, e := range l.list {
		e.snapshot.Before(mutation)
		l.checkBehind()
	}
}

var execSpec, flushSpec = command.Lookup([]byte("exec")), command.Lookup([]byte("flushdb"))

// flushedAtOnce is the most keys that an export writes in one step because a command flushes their
// slot.
const flushedAtOnce = 1000

type export struct {
	client   *clients.Client
	snapshot *rdb.Snapshot
	// delimiter is the random string that ends the file.
	delimiter string
	// flushed are the slots for which a CLUSTER FLUSHSLOT waits.
	flushed []slots.Slot
	// departing are those, and the slots that migrate away from the shard in the configuration
	// state. onReplica is set if the node is a replica in it. A nil state makes both outdated.
	departing slots.Set
	onReplica bool
	state     *topology.State
	// piece is the latest output. The next one reuses its memory, once it has drained.
	piece []byte
	// readAt is when the reader last took a piece.
	readAt time.Duration
	// progress is the work that the reader has taken since progressAt; see progressBytes.
	progress   int
	progressAt time.Duration
	// notBefore, unless 0, delays the first piece for marks.SlowSnapshot. Writes wait meanwhile.
	notBefore time.Duration
	// workAt is when to write the next piece of departing without the reader, or Never.
	workAt time.Duration
}

// exportPiece is the approximate size of a piece, about 200 µs of work.
const exportPiece = 64 << 10

// Begin starts an export of some slots to the current client. origin may be nil.
func (l *List) Begin(ctx *command.Context, wanted slots.Set, origin *rdb.Origin) {
	c := l.clients.Current
	if c.Session.Sync.WithoutKeys {
		wanted = slots.Set{}
		origin = nil
	}
	var random [20]byte
	l.random.Fill(random[:])
	format := rdb.Format(ctx.Settings.DumpFormat)
	if c.Session.Sync.Slots != "" { // a backup must lose nothing
		format = rdb.Redis74
	}
	snapshot := format.NewSnapshotFrom(origin, l.space, wanted, l.at.Wall, command.Version)
	e := &export{client: c, delimiter: hex.EncodeToString(random[:]), snapshot: snapshot, readAt: l.at.Now, workAt: step.Never}
	e.progressAt = l.at.Now
	if l.points.Take(marks.SlowSnapshot) {
		e.notBefore = l.at.Now + slowStart
	}
	ctx.Reply.Raw([]byte("$EOF:" + e.delimiter + "\r\n"))
	// A plain dump does not wait for a failed log, so that it can rescue what is in memory.
	if l.log.Failure() == "" || c.Session.Sync.Slots != "" {
		c.Out.Until = max(c.Out.Until, l.log.Written())
	}
	c.Held |= clients.HeldByExport
	l.list = append(l.list, e)
}

// Continue advances all exports.
func (l *List) Continue() {
	size := l.pieceSize()
	l.list = slices.DeleteFunc(l.list, func(e *export) bool { return l.continueExport(e, size) })
	l.limitMemory()
	if !l.awaited() {
		l.Rounds++
	}
}

// continueExport sends the next piece once the previous one has drained. It reports whether the
// export has ended.
func (l *List) continueExport(e *export, size int) (ended bool) {
	c := e.client
	if c.Closed {
		return true
	}
	if e.snapshot.Aborted() {
		l.clients.Abort(c)
		return true
	}
	if e.snapshot.Awaited() && !l.Behind {
		e.snapshot.Work(l.at.Scale.Of(exportPiece))
	}
	l.hastenDeparting(e)
	l.out.Flush()
	if e.notBefore > l.at.Now || c.Out.Draining() || l.out.Waits(&c.Out, c.Out.Until) {
		return false
	}
	e.onRead(l.at.Now, size)
	e.piece = e.snapshot.Next(e.piece[:0], size)
	if !e.snapshot.Done() {
		l.out.Send(&c.Out, e.piece, true, false)
		return false
	}
	l.out.Send(&c.Out, append(e.piece, e.delimiter...), false, true)
	l.clients.Close(c)
	return true
}

// Urgent reports whether a client waits for an export to write a large value, and there is memory
// to do that without the reader.
func (l *List) Urgent() bool { return !l.Behind && l.awaited() }

func (l *List) awaited() bool {
	return slices.ContainsFunc(l.list, func(e *export) bool { return e.snapshot.Awaited() })
}

// Hold holds a client whose next command would change a large value that an export has yet
// to write. A command inside MULTI waits at EXEC.
func (l *List) Hold(c *clients.Client, p *clients.Request) bool {
	if len(l.list) == 0 || p.Err != nil {
		return false
	}
	queued := c.Session.Transaction.Open && p.Spec != execSpec
	if queued || !c.MayWrite(p.Spec) || !l.clients.Admitted(c) {
		return false
	}
	needed := false
	if p.Spec == execSpec {
		for i := range c.Queue {
			needed = l.needs(c, c.Queue[i].Spec, c.Queue[i].Args) || needed
		}
	} else {
		needed = l.needs(c, p.Spec, p.Args)
	}
	if needed {
		l.clients.Hold(clients.HeldByValue, c, step.Never)
	}
	return needed
}

// needs reports whether an export has yet to write a large value under one of a command's keys.
// A flush of a large slot or database waits until the exports have written all of it.
func (l *List) needs(c *clients.Client, spec *command.Spec, args [][]byte) (needed bool) {
	if slot, flushes := l.flushedSlot(c, spec, args); flushes {
		return l.space.Count(slot) > l.at.Scale.Of(flushedAtOnce) && l.awaitSlot(slot)
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		key := args[keys.At(i)]
		needed = l.AwaitValue(l.space.KeySlot(c.Session.Database, key), key) || needed
	}
	return needed
}

// AwaitValue reports whether an export has yet to write a large value under a key. If so, the
// export writes it in the next steps, with or without its reader.
func (l *List) AwaitValue(slot slots.Slot, key []byte) (needed bool) {
	for _, e := range l.list {
		needed = e.snapshot.ShouldWait(slot, key) || needed
	}
	return needed
}

// flushedSlot returns the slot that a command flushes, if there is exactly one.
func (l *List) flushedSlot(c *clients.Client, spec *command.Spec, args [][]byte) (_ slots.Slot, flushes bool) {
	switch {
	case spec == flushSpec && l.space.Standalone():
		return l.space.DatabaseSlot(c.Session.Database), true
	case spec.Name == "cluster|flushslot" && len(args) > 2:
		slot, err := strconv.ParseUint(string(args[2]), 10, 16)
		return slots.Slot(slot), err == nil && slots.Slot(slot).Valid()
	}
	return 0, false
}

// Check verifies that every client that waits for an export has one.
func (l *List) Check() error {
	for _, c := range l.clients.ByID {
		if c == nil || c.Held&clients.HeldByExport == 0 {
			continue
		}
		if !slices.ContainsFunc(l.list, func(e *export) bool { return e.client == c }) {
			return fmt.Errorf("core: client %d waits for an export that is not running", c.ID)
		}
	}
	return nil
}
