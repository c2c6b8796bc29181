package sidetask

import (
	"bytes"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
)

// inputSnapshot asks a node for a snapshot of the slots that it serves, as embernode backup-cluster
// does. It prefers a node whose slots are migrating.
const inputSnapshot = "snapshot"

// slotSnapshot is the side task for inputSnapshot.
type slotSnapshot struct {
	client.Side
	// header is the line that says what the file contains, or "" if there was none.
	header string
	// received is all that followed the header.
	received []byte
}

func parseSnapshot(args []string) (client.SideTask, error) {
	if len(args) != 1 {
		return nil, fmt.Errorf("%s takes no arguments", inputSnapshot)
	}
	return &slotSnapshot{Side: client.Side{Background: true}}, nil
}

func (s *slotSnapshot) Start() {
	address, option, wanted := s.request()
	s.Open(address)
	s.Last().Log.ForBackup = true
	s.Send("REPLCONF", "capa", "eof", "rdb-only", "1", option, wanted)
	s.Ask(s.answered, "SYNC")
}

// request chooses a node, and the option of REPLCONF with its value.
func (s *slotSnapshot) request() (address transport.Address, option, wanted string) {
	address = s.AnyMember()
	option = "slots"
	wanted = slots.All().String()
	state, draw := s.Env.Reference(), s.Random.At(s.Env.Now()+time.Nanosecond)
	if state == nil || draw.IntN(4) == 0 {
		return address, option, wanted
	}
	var n *facts.Node
	if open := state.OpenSlots(); len(open) > 0 {
		slot := open[draw.IntN(len(open))]
		n = s.Env.PrimaryOf(slot.Source)
		if draw.IntN(3) == 0 {
			n = s.Env.PrimaryOf(slot.Target)
		}
		if draw.IntN(2) == 0 {
			option = "open-slot"
			wanted = slot.Slot.String()
		}
	} else if moving := state.Migrations(); len(moving) > 0 {
		n = s.Env.PrimaryOf(moving[draw.IntN(len(moving))].Source)
	}
	if n != nil {
		address = s.Env.Addresses[n.Index]
	}
	return address, option, wanted
}

func (s *slotSnapshot) answered(reply *resp.Value) {
	if reply.IsError() {
		s.Close()
		return
	}
	s.header = string(reply.Str)
	s.Download(&s.received)
}

func (s *slotSnapshot) Record(h *facts.History) {
	if s.header == "" {
		return
	}
	line, rest, _ := bytes.Cut(s.received, []byte("\r\n"))
	mark, began := bytes.CutPrefix(line, []byte("$EOF:"))
	file, ended := bytes.CutSuffix(rest, mark)
	log := s.Last().Log
	h.Backups = append(h.Backups, &facts.Backup{
		Log: log, Description: log.Name + " " + s.Describe(), Header: s.header, File: file, Complete: began && ended,
	})
}

func (s *slotSnapshot) Describe() string {
	return fmt.Sprintf("asks for a snapshot → %.120q", s.header)
}
