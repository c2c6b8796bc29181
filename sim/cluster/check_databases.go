package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Invariant: in standalone mode, a transaction on several databases does what Redis would do, and
// finds the databases as the last answered one left them, apart from unanswered ones since. That
// holds across rewrites, full syncs, restarts and failovers. Only an eviction, a FLUSHALL or an
// allowed loss may come between.

// databaseContents has the values of workload.DatabaseKeys in the databases from 1 on. An absent
// key is empty, and each element of a list is followed by a space.
type databaseContents [workload.Databases][len(workload.DatabaseKeys)]string

// databaseModel is the reference model of the commands of workload.InputDatabases.
type databaseModel struct {
	contents databaseContents
	// selected is nil before the first SELECT.
	selected *[len(workload.DatabaseKeys)]string
}

// database returns the database with a number, or nil.
func (m *databaseModel) database(number string) *[len(workload.DatabaseKeys)]string {
	if i, err := strconv.Atoi(number); err == nil && i >= 1 && i <= workload.Databases {
		return &m.contents[i-1]
	}
	return nil
}

// run executes a command and returns its reply, or "" if the model does not have the command.
func (m *databaseModel) run(words []string) string {
	last := m.database(words[len(words)-1])
	switch form := words[0] + strconv.Itoa(len(words)); {
	case form == "SELECT2" && last != nil:
		m.selected = last
	case m.selected == nil:
		return ""
	case form == "SWAPDB3" && last != nil && m.database(words[1]) != nil:
		*last, *m.database(words[1]) = *m.database(words[1]), *last
	case form == "FLUSHDB1":
		clear(m.selected[:])
	case form == "DBSIZE1":
		return strconv.Itoa(len(slices.DeleteFunc(slices.Clone(m.selected[:]), func(value string) bool { return value == "" })))
	case len(words) >= 3 && slices.Contains(workload.DatabaseKeys[:], words[1]):
		return m.runOnKey(form, slices.Index(workload.DatabaseKeys[:], words[1]), words)
	default:
		return ""
	}
	return "OK"
}

func (m *databaseModel) runOnKey(form string, key int, words []string) string {
	value, isList := &m.selected[key], workload.IsCollection(words[1])
	target := m.database(words[2])
	switch {
	case form == "SET3" && !isList && words[2] != "":
		*value = words[2]
		return "OK"
	case form == "RPUSH3" && isList:
		*value += words[2] + " "
		return strconv.Itoa(strings.Count(*value, " "))
	case form == "COPY6" && words[2] == words[1] && words[3] == "DB" && words[5] == "REPLACE":
		target = m.database(words[4])
	case form != "MOVE3":
		return ""
	}
	switch {
	case target == nil:
		return ""
	case target == m.selected:
		return "ERR source and destination objects are the same"
	case *value == "" || form == "MOVE3" && target[key] != "":
		return "0"
	}
	if target[key] = *value; form == "MOVE3" {
		*value = ""
	}
	return "1"
}

// runOn returns the replies to the task's commands and the contents that they leave.
func (d *databaseTask) runOn(contents databaseContents) (replies []string, after databaseContents) {
	m := databaseModel{contents: contents}
	for _, words := range d.commands {
		replies = append(replies, m.run(words))
	}
	return replies, m.contents
}

// maxPossibleContents bounds the contents that unanswered transactions in a row can lead to.
const maxPossibleContents = 4096

// checkDatabases checks the transactions in the order of their execution.
func (c *Cluster) checkDatabases() error {
	tasks := map[time.Duration]*databaseTask{}
	for _, e := range c.history.sideTasks {
		if d, ok := e.sideTask.(*databaseTask); ok && !d.refused && uint64(len(d.log.commands)) >= d.ordinal {
			tasks[d.log.command(d.ordinal).executed] = d
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	// possible is nil while any contents are possible.
	possible := map[databaseContents]bool{{}: true}
	for i := range c.history.events {
		e := &c.history.events[i]
		d := tasks[e.at]
		switch {
		case e.kind == eventEviction || e.kind == eventLoss && e.loss.refusal == "" || e.flushesAll() || len(possible) > maxPossibleContents:
			possible = nil
		case d == nil || e.kind != eventCommand:
		case d.replies == nil:
			possible = d.mayHaveRun(possible)
		case possible != nil && !possible[d.before]:
			return fmt.Errorf("%s at %v: %s, but no earlier transaction left them so", e.by.host.Name(), e.at, d.describe())
		default:
			if replies, after := d.runOn(d.before); after != d.after || !slices.Equal(replies, d.replies) {
				return fmt.Errorf("%s at %v: %s, but Redis replies %q and leaves %q", e.by.host.Name(), e.at, d.describe(), replies, after)
			}
			possible = map[databaseContents]bool{d.after: true}
		}
	}
	return nil
}

// mayHaveRun returns the contents that are possible after a transaction without a reply.
func (d *databaseTask) mayHaveRun(possible map[databaseContents]bool) (next map[databaseContents]bool) {
	if possible != nil {
		next = map[databaseContents]bool{}
	}
	//unordered: the result is a set
	for contents := range possible {
		_, after := d.runOn(contents)
		next[contents], next[after] = true, true
	}
	return next
}

// flushesAll reports whether one of the event's mutations is a FlushAll.
func (e *event) flushesAll() bool {
	for mutation := range e.by.ledger.mutations(e.from, e.to) {
		if mutation.Kind == keyspace.FlushAll {
			return true
		}
	}
	return false
}

// databaseSlots says which slot each of the first databases uses on a node, from the end of the
// step that left its ledger with the given size. SWAPDB changes no key, so the ledger lacks it.
type databaseSlots struct {
	slots [1 + workload.Databases]slots.Slot
	from  int
}

// currentDatabaseSlots returns the node's present state.
func (d *driver) currentDatabaseSlots() databaseSlots {
	now := databaseSlots{from: len(d.ledger.bytes)}
	for database := range now.slots {
		now.slots[database] = d.node.Space().DatabaseSlot(database)
	}
	return now
}

// recordDatabaseSlots is called after each step in standalone mode.
func (d *driver) recordDatabaseSlots() {
	if now, last := d.currentDatabaseSlots(), len(d.swaps)-1; last < 0 || d.swaps[last].slots != now.slots {
		d.swaps = append(d.swaps, now)
	}
}

// compareDatabaseSlots checks that a replica's databases use the slots that its primary's did at an
// offset of that node's ledger. The offset may lie within the step that made a swap.
func (d *driver) compareDatabaseSlots(primary *driver, offset int) error {
	own := d.currentDatabaseSlots().slots
	for i, then := range primary.swaps {
		ended := i+1 < len(primary.swaps) && primary.swaps[i+1].from < offset
		if !ended && then.slots == own {
			return nil
		}
		if then.from > offset {
			break
		}
	}
	if len(primary.swaps) == 0 {
		return nil
	}
	return fmt.Errorf("the databases of %s use the slots %v, unlike those of %s", d.host.Name(), own, primary.host.Name())
}
