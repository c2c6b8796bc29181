package client

import (
	"bytes"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
)

// inputSnapshot asks a node for a snapshot of the slots that it serves, as embernode backup-cluster
// does. It prefers a node whose slots are migrating.
const inputSnapshot = "snapshot"

// slotSnapshot is the side task for inputSnapshot.
type slotSnapshot struct {
	client int
	conn   *connection
	// header is the line that says what the file contains, or "" if there was none.
	header string
	// received is all that followed the header.
	received []byte
}

func parseSnapshot(args []string) (sideTask, error) {
	if len(args) != 1 {
		return nil, fmt.Errorf("%s takes no arguments", inputSnapshot)
	}
	return &slotSnapshot{}, nil
}

func (s *slotSnapshot) routingKey() string { return "" }

func (s *slotSnapshot) next(c *client, t *task) {
	address, option, wanted := c.snapshotRequest()
	s.client = c.number
	s.conn = c.open(address)
	s.conn.exclusive = true
	s.conn.inUse = true
	s.conn.log.ForBackup = true
	s.conn.write(c, c.encode("REPLCONF", "capa", "eof", "rdb-only", "1", option, wanted), nil)
	s.conn.write(c, c.encode("SYNC"), t)
}

// snapshotRequest chooses a node, and the option of REPLCONF with its value.
func (c *client) snapshotRequest() (address transport.Address, option, wanted string) {
	address = c.randomMember()
	option = "slots"
	wanted = slots.All().String()
	state, draw := c.env.Reference(), c.random.At(c.env.Now()+time.Nanosecond)
	if state == nil || draw.IntN(4) == 0 {
		return address, option, wanted
	}
	var n *facts.Node
	if open := state.OpenSlots(); len(open) > 0 {
		slot := open[draw.IntN(len(open))]
		n = c.env.PrimaryOf(slot.Source)
		if draw.IntN(3) == 0 {
			n = c.env.PrimaryOf(slot.Target)
		}
		if draw.IntN(2) == 0 {
			option = "open-slot"
			wanted = slot.Slot.String()
		}
	} else if moving := state.Migrations(); len(moving) > 0 {
		n = c.env.PrimaryOf(moving[draw.IntN(len(moving))].Source)
	}
	if n != nil {
		address = c.env.Addresses[n.Index]
	}
	return address, option, wanted
}

func (s *slotSnapshot) answered(c *client, t *task, reply *resp.Value) {
	if reply.Kind == resp.KindError {
		c.endSideTask(t, s.conn)
		return
	}
	s.header = string(reply.Str)
	s.conn.file = &s.received
	s.conn.await(c, t) // the node closes the connection after the file
}

func (s *slotSnapshot) lost(c *client, t *task) { c.endSideTask(t, nil) }

// file returns the RDB file, and whether all of it has arrived.
func (s *slotSnapshot) file() ([]byte, bool) {
	line, rest, _ := bytes.Cut(s.received, []byte("\r\n"))
	mark, began := bytes.CutPrefix(line, []byte("$EOF:"))
	file, ended := bytes.CutSuffix(rest, mark)
	return file, began && ended
}

func (s *slotSnapshot) describe() string {
	return fmt.Sprintf("%s asks for a snapshot → %.120q", clientName(s.client), s.header)
}
