package redis

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// Separator separates the commands of a transaction, which is recorded as a single Operation:
//
//	MULTI ; SET k 1 ; INCR n ; EXEC             the reply is that of EXEC
//	MULTI ; SET k 1 ; DISCARD                   the reply is that of DISCARD
//	WATCH k ; GET k ; MULTI ; SET k 2 ; EXEC    the reply is an array of GET's and EXEC's
//
// No argument of a command in a transaction may equal Separator.
const Separator = ";"

// Transaction is a transaction split into its commands.
type Transaction struct {
	// Watch is the WATCH command, and Read is the command after it, which must only read watched
	// keys. Both are nil if the transaction watches nothing.
	Watch, Read []string
	// Commands are the commands between MULTI and EXEC or DISCARD.
	Commands [][]string
	// Discarded is set if the transaction ends with DISCARD.
	Discarded bool
}

// IsTransaction reports whether args describe a transaction.
func IsTransaction(args []string) bool {
	return len(args) > 1 && len(args[0]) == len("multi") && (is(args[:1], "multi") || is(args[:1], "watch"))
}

// is reports whether args is the named command without arguments.
func is(args []string, name string) bool {
	return len(args) == 1 && len(args[0]) == len(name) && strings.EqualFold(args[0], name)
}

var errTransaction = errors.New(
	"linearizability: a transaction is [WATCH key ... ; command ;] MULTI ; command ; ... EXEC or DISCARD")

// SplitTransaction splits a transaction into its commands. The result aliases args.
func SplitTransaction(args []string) (Transaction, error) {
	var t Transaction
	parts := splitCommands(args)
	if strings.EqualFold(args[0], "watch") {
		if len(parts) < 2 || len(parts[0]) < 2 || len(parts[1]) == 0 {
			return t, errTransaction
		}
		t.Watch, t.Read, parts = parts[0], parts[1], parts[2:]
	}
	last := len(parts) - 1
	if last < 2 || !is(parts[0], "multi") || slices.ContainsFunc(parts, func(p []string) bool { return len(p) == 0 }) {
		return t, errTransaction
	}
	t.Discarded = is(parts[last], "discard")
	if !t.Discarded && !is(parts[last], "exec") {
		return t, errTransaction
	}
	t.Commands = parts[1:last]
	return t, nil
}

func splitCommands(args []string) [][]string {
	count := 1
	for _, arg := range args {
		if arg == Separator {
			count++
		}
	}
	parts := make([][]string, 0, count)
	for {
		end := slices.Index(args, Separator)
		if end < 0 {
			return append(parts, args)
		}
		parts = append(parts, args[:end:end])
		args = args[end+1:]
	}
}

// errExecAbort is the reply of EXEC after a command was rejected while being queued.
const errExecAbort = "EXECABORT Transaction discarded because of previous errors."

// transaction is a parsed transaction.
type transaction struct {
	// read is the command after WATCH, or nil if nothing is watched.
	read *part
	// queue holds the commands that EXEC runs.
	queue []part
	// rejected is set if a command had the wrong number of arguments, which aborts EXEC.
	rejected, discarded bool
}

// part is one command of a transaction. Its keys are at positions[from:to] of the transaction's
// step.
type part struct {
	command  command
	from, to int
}

// parseTransaction parses a transaction as a single command on all of its keys.
func parseTransaction(args []string) (command, error) {
	split, err := SplitTransaction(args)
	if err != nil {
		return command{}, err
	}
	t := &transaction{discarded: split.Discarded, queue: make([]part, 0, len(split.Commands))}
	whole := command{run: t.run, changed: t.changed, keys: make([]string, 0, len(args))}
	add := func(args []string) (part, error) {
		c, err := parse(args)
		p := part{command: c, from: len(whole.keys), to: len(whole.keys) + len(c.keys)}
		whole.keys = append(whole.keys, c.keys...)
		return p, err
	}
	if split.Read != nil {
		p, err := add(split.Read)
		if err != nil {
			return command{}, err
		}
		unwatched := func(key string) bool { return !slices.Contains(split.Watch[1:], key) }
		if !p.command.reads || slices.ContainsFunc(p.command.keys, unwatched) {
			return command{}, fmt.Errorf("linearizability: %q must be a read of keys that %q watches", split.Read, split.Watch)
		}
		t.read = &p
	}
	whole.reads = true
	for _, args := range split.Commands {
		p, err := add(args)
		if _, rejected := err.(arityError); rejected {
			t.rejected = true
			continue
		}
		if err != nil {
			return command{}, err
		}
		t.queue = append(t.queue, p)
		whole.reads = whole.reads && p.command.reads
		whole.serverChosenID = whole.serverChosenID || p.command.serverChosenID
	}
	whole.reads = whole.reads || t.rejected || t.discarded
	if len(whole.keys) == 0 {
		return command{}, fmt.Errorf("linearizability: transaction %q has no keys", args)
	}
	return whole, nil
}

// run emits the results of the transaction. The clock does not advance within it.
func (t *transaction) run(x *step, w world) {
	if t.read == nil {
		t.end(x, w, x.seen, false)
		return
	}
	var seen, end *Reply
	if x.seen != nil {
		if x.seen.Kind != Array || len(x.seen.Items) != 2 {
			return
		}
		seen, end = &x.seen.Items[0], &x.seen.Items[1]
	}
	for _, w := range x.runPart([][]*entry{w}, t.read, seen) {
		t.end(x, w, end, true)
	}
}

// end emits the results of EXEC or DISCARD for a world that matches the client's read. If EXEC ran
// the commands, the watched keys were unchanged, so the read was still current. Otherwise the
// operation takes effect at the time of the read.
func (t *transaction) end(x *step, w world, seen *Reply, watching bool) {
	idle := func(reply Reply) {
		if seen == nil || seen.same(&reply) {
			x.after.Add(w)
		}
	}
	switch {
	case t.discarded:
		idle(okReply)
		return
	case t.rejected:
		idle(errorReply(errExecAbort))
		return
	case watching && x.operation.Outcome != checker.Applied: // Applied means that EXEC ran.
		idle(Reply{Kind: Nil})
	}
	if seen == nil || seen.Kind == Array && len(seen.Items) == len(t.queue) {
		t.exec(x, w, seen)
	}
}

// exec runs the queued commands in order and emits the resulting worlds.
func (t *transaction) exec(x *step, w world, seen *Reply) {
	worlds := [][]*entry{w}
	for i := range t.queue {
		var item *Reply
		if seen != nil {
			item = &seen.Items[i]
		}
		worlds = x.runPart(worlds, &t.queue[i], item)
	}
	for _, w := range worlds {
		x.after.Add(w)
	}
}

// runPart applies one command of a transaction to worlds and returns the results that match seen.
func (x *step) runPart(worlds [][]*entry, p *part, seen *Reply) [][]*entry {
	inner := *x
	inner.command, inner.positions, inner.seen, inner.after = &p.command, x.positions[p.from:p.to], seen, x.after.Empty()
	for _, w := range worlds {
		p.command.run(&inner, w)
	}
	return inner.after.All()
}

// changed reports whether the reply proves that one of the commands changed something.
func (t *transaction) changed(r Reply) bool {
	if t.read != nil {
		if r.Kind != Array || len(r.Items) != 2 {
			return false
		}
		r = r.Items[1]
	}
	if r.Kind != Array || len(r.Items) != len(t.queue) {
		return false
	}
	for i, item := range r.Items {
		if c := &t.queue[i].command; !c.reads && item.Kind != Error && c.changed(item) {
			return true
		}
	}
	return false
}
