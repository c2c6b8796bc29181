package aof

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// replay executes the commands of an append-only file on a keyspace of its own.
//
// No key may expire meanwhile, because it existed when the next command on it ran. The commands
// therefore see a clock that stands at replayWall.
type replay struct {
	// Server is nil. The commands that run accepts use only the methods below.
	command.Server
	context command.Context
	session session.Session
	reply   resp.Writer
	random  *random.Stream
	// wall is the real time.
	wall int64
	// relative is set while a command runs whose expiry time counts from the clock.
	relative bool
	// flushed holds the hash slots whose keys are yet to be deleted; see flush_slots.go.
	flushed    slots.Set
	hasFlushed bool
}

const replayWall = 1

func newReplay(wall int64, types *settings.TypeSettings) *replay {
	r, defaults := &replay{wall: wall, random: random.New(rand.Uint64())}, settings.Default()
	if types != nil {
		defaults.TypeSettings = *types
	}
	r.session.Protocol, r.reply.Protocol = 2, 2
	r.context = command.Context{
		Reply: &r.reply, Space: keyspace.New(rand.Uint64()), Databases: keyspace.MaxDatabases, Session: &r.session, Sessions: session.NewRegistry(nil),
		Users: command.NewUsers(""), Settings: &defaults, Statistics: command.NewStatistics(), Server: r, InTransaction: true,
	}
	r.session.Unrestricted = true
	r.context.Space.SetStandalone()
	return r
}

// Apply implements command.Server.
func (r *replay) Apply(m *keyspace.Mutation) {
	if r.relative && (m.Kind == keyspace.Set || m.Kind == keyspace.ExpireAt) && m.ExpireAt > 0 {
		m.ExpireAt = min(m.ExpireAt, math.MaxInt64-r.wall) + r.wall
	}
	r.context.Space.ApplyBorrowed(m)
}

// ReplaysAOF makes commands accept the forms that Redis writes only to an AOF.
func (r *replay) ReplaysAOF() bool { return true }

// MustHideExpired implements command.Server.
func (r *replay) MustHideExpired() bool { return false }

// HideExpired implements command.Server. No client sees the replies.
func (r *replay) HideExpired(int64) {}

// HasRoom implements command.Server. The source server had room for the same keys.
func (r *replay) HasRoom(int) bool { return true }

// BeforeFlush implements command.Server.
func (r *replay) BeforeFlush() error { return nil }

// BeforeUndeclaredRead implements command.Server.
func (r *replay) BeforeUndeclaredRead() {}

// Random implements command.Server.
func (r *replay) Random() *random.Stream { return r.random }

var errUnsupported = errors.New("the command is not supported in an append-only file. Let the source server rewrite the file with BGREWRITEAOF")

// prefetch opens a window for the first keys of the leading commands, and returns their number. It
// stops at a command that may use another database, because the window ties a key to a slot.
func (r *replay) prefetch(commands []located) (count int) {
	space := r.context.Space
	slot := space.DatabaseSlot(r.session.Database)
	for _, c := range commands[:min(len(commands), commandsAtOnce)] {
		hasKey := c.spec != nil && c.spec.Keys.First == 1 && len(c.args) > 1
		if !hasKey || c.spec.Name == "move" || c.spec.Name == "copy" {
			break
		}
		space.Expect(slot, c.args[1])
		count++
	}
	space.Prefetch()
	return count
}

// run executes a command. An error reply is an error, because the command succeeded when it was
// written.
func (r *replay) run(spec *command.Spec, args [][]byte) error {
	c := &r.context
	switch {
	case hasWords(args, "trimslots", "ranges"):
		return r.trimSlots(args[2:])
	case hasWords(args, "cluster", "syncslots", "establish"), hasWords(args, "cluster", "syncslots", "finish"):
		// Valkey writes these around the keys of an atomic migration. If that fails, it logs the
		// deletion of the keys too.
		return nil
	case spec == nil:
		return errUnsupported
	case !spec.ArityFits(len(args)):
		return command.Refusal(args, spec)
	case slices.Contains([]string{"ping", "publish", "spublish", "script|load", "script|flush"}, spec.Name):
		return nil
	case strings.HasPrefix(spec.Name, "function|"):
		return r.changeLibraries(spec.Name, args[2:])
	case spec.Name == "cluster|flushslot":
		return r.flushRange(args[2], args[2])
	case hasNegativeOffset(spec.Name, args):
		return errNegativeOffset
	case spec.Name == "swapdb":
		return r.swap(args[1], args[2])
	}
	keys, ok := spec.KeyPositions(args)
	switch writesKeys := spec.Flags.Has(command.Write) && keys.Count > 0 && spec.Name != "migrate"; {
	case !ok:
		return command.Refusal(args, spec)
	case !writesKeys && !slices.Contains([]string{"select", "flushall", "flushdb", "pfcount"}, spec.Name):
		return errUnsupported
	}
	if r.hasFlushed && keys.Count > 0 && r.isFlushed(args[keys.First]) { // in a cluster, the other keys share its slot
		r.deleteFlushed()
	}
	translate(spec.Name, args)
	r.relative = hasRelativeExpiry(spec.Name, args)
	c.Args, c.Spec, c.Slot, c.Wall = args, spec, c.Space.DatabaseSlot(r.session.Database), replayWall
	// Stream commands get the real time, because they record it and limit given times to it.
	if spec.Group == "stream" && keys.Count > 0 {
		c.Wall = r.wall
		if value, _ := c.Space.Peek(c.Slot, args[keys.First]); value.Expired(r.wall) {
			c.Wall = value.ExpireAt() - 1
		}
	}
	r.reply.Buf = r.reply.Buf[:0]
	spec.Run(c)
	// Redis rewrites the idempotent IDs of deleted entries too, and ignores the errors when it loads.
	if bytes.HasPrefix(r.reply.Buf, []byte("-")) && spec.Name != "xidmprecord" {
		return errors.New(string(bytes.TrimSpace(r.reply.Buf[1:])))
	}
	return nil
}

func isWord(arg []byte, word string) bool { return bytes.EqualFold(arg, []byte(word)) }

// hasWords reports whether a command begins with these words.
func hasWords(args [][]byte, words ...string) bool {
	return len(args) >= len(words) && slices.EqualFunc(args[:len(words)], words, isWord)
}

// swap runs SWAPDB, whose own implementation needs a cluster.
func (r *replay) swap(first, second []byte) error {
	a, validA := keyspace.ParseInteger(first)
	b, validB := keyspace.ParseInteger(second)
	if !validA || !validB || min(a, b) < 0 || max(a, b) >= keyspace.MaxDatabases {
		return errors.New("the database is out of range")
	}
	r.context.Space.Apply(r.context.Space.Swap(int(a), int(b)))
	return nil
}

// changeLibraries runs a subcommand of FUNCTION. It need not check for conflicts, because the
// source has. The node compiles the libraries.
func (r *replay) changeLibraries(subcommand string, args [][]byte) error {
	apply := func(kind keyspace.MutationKind, value []byte) {
		r.context.Space.Apply(keyspace.Mutation{Kind: kind, Value: value})
	}
	switch subcommand {
	case "function|load":
		apply(keyspace.PutLibrary, args[len(args)-1])
	case "function|delete":
		apply(keyspace.DeleteLibrary, args[0])
	case "function|flush":
		apply(keyspace.SetLibraries, nil)
	case "function|restore":
		body, err := rdb.CheckFooter(args[0])
		codes, ok := rdb.Libraries(body)
		if err != nil || !ok {
			return rdb.ErrMalformed
		}
		if len(args) > 1 && bytes.EqualFold(args[1], []byte("flush")) {
			apply(keyspace.SetLibraries, nil)
		}
		for _, code := range codes {
			apply(keyspace.PutLibrary, []byte(code))
		}
	default:
		return errUnsupported
	}
	return nil
}
