package routing

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// connection follows the commands of a client.
type connection struct {
	tap     tap.Connection
	session spec.Session
	// latest is the last command that the node has executed or refused, and handled its ordinal.
	// waiting are those after it.
	latest  spec.Request
	handled uint64
	waiting []spec.Command
	// expected has the commands whose reply may be a redirect, in order.
	expected []expected
	notices  notices
}

// expected says which redirect the reply to a command may be.
type expected struct {
	ordinal uint64
	// redirect is the one that the node has decided on, or is empty if it has executed the command.
	redirect  string
	mayGiveUp bool
	scans     []scan
}

// scan is a CLUSTERSCAN, which routes itself while it is executed.
type scan struct {
	request spec.Request
	view    spec.View
}

// next returns the request that the node executes or refuses. It has queued any commands before it.
func (c *connection) next(ordinal uint64) *spec.Request {
	at := ordinal - c.handled - 1
	for _, queued := range c.waiting[:at] {
		c.session.Queue(queued)
	}
	c.latest = c.session.Request(c.waiting[at])
	c.handled = ordinal
	c.waiting = c.waiting[at+1:]
	return &c.latest
}

// readInput records the commands that arrive in a step.
func (b *boot) readInput(step *facts.Step) {
	switch e := step.Event.(type) {
	case *core.ClientOpened:
		b.connections[e.Client] = &connection{}
	case *core.ClientBatch:
		for _, input := range e.Inputs {
			conn := b.connections[input.Client]
			conn.tap.Requests(input.Bytes, func(args [][]byte) {
				conn.waiting = append(conn.waiting, commandOf(args))
				b.recordHandshake(conn, args)
				if slot, opens := slotOpenedBy(args); opens {
					b.opened.Add(slot)
				}
			})
		}
	}
}

// commandOf describes a command by what COMMAND INFO says about it.
func commandOf(args [][]byte) spec.Command {
	info := command.Resolve(args)
	if info == nil {
		return spec.Command{}
	}
	c := spec.Command{Name: info.Name, MayGiveUp: mayGiveUp(info.Name)}
	switch {
	case !info.ArityFits(len(args)):
		return c
	case c.Name == "clusterscan":
		return spec.Command{Name: c.Name, Kind: spec.ScansSlot, Keys: []string{string(args[1])}}
	case c.Name == "migrate":
		c.Kind = spec.MovesKeys
	case info.Flags.Has(command.PubSub):
		c.Kind = spec.UsesChannels
	case info.Flags.Has(command.Write):
		c.Kind = spec.Writes
	case info.Flags.Has(command.ReadOnly):
		c.Kind = spec.Reads
	}
	if c.Name == "sunsubscribe" { // it changes only the connection
		return c
	}
	keys, _ := info.KeyPositions(args)
	for i := range keys.Count {
		c.Keys = append(c.Keys, string(args[keys.At(i)]))
	}
	return c
}

// mayGiveUp returns spec.Command.MayGiveUp for the name of a command.
func mayGiveUp(name string) bool {
	switch name {
	case "flushall", "flushdb", "sync", "psync":
		return true
	}
	return strings.HasPrefix(name, "eval") || strings.HasPrefix(name, "fcall")
}

// slotOpenedBy returns the slot of a CLUSTER SETSLOT slot MIGRATING node. SETSLOT slot NODE also
// opens a slot that is not open, until it has changed the owner.
func slotOpenedBy(args [][]byte) (slots.Slot, bool) {
	if len(args) < 5 || !bytes.EqualFold(args[1], []byte("setslot")) {
		return 0, false
	}
	if action := args[3]; !bytes.EqualFold(action, []byte("migrating")) && !bytes.EqualFold(action, []byte("node")) {
		return 0, false
	}
	number, err := strconv.ParseUint(string(args[2]), 10, 16)
	return slots.Slot(number), err == nil && number < slots.Count
}
