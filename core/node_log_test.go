package core

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// reopen truncates the node log after a position, as a failed disk may, and reports it as reopened.
func (h *harness) reopen(position uint64) {
	h.t.Helper()
	h.records = h.records[:position-h.base]
	h.step(&LogReopened{Position: position})
}

// The node log is reopened while the node runs. Whichever of the last records were lost, changes
// work again, and a restart from any prefix that a crash may leave finds everything that was
// durable.
func TestNodeLogIsReopened(t *testing.T) {
	for lost := range 3 {
		options := testOptions()
		options.RequireFullCoverage = false
		h := newHarness(t, options)
		h.persist()
		h.open(0)
		h.send(0, request("CLUSTER", "ADDSLOTSRANGE", "0", "16000"))
		h.persist()
		h.take(0)
		durable := h.base + uint64(len(h.records))
		h.send(0, request("CLUSTER", "ADDSLOTS", "16001"))
		last := h.base + uint64(len(h.records))
		h.step(&LogFailed{Reason: "No space left on device"})
		if got := h.take(0); !strings.HasSuffix(got, "may still be made\r\n") {
			t.Errorf("the client got %q", got)
		}
		h.expect(0, "CLUSTER ADDSLOTS 16002", "-MISCONF Errors writing to the AOF file: No space left on device\r\n")
		h.reopen(max(durable, last-min(uint64(lost), last)))
		start := len(h.records)
		h.send(0, request("CLUSTER", "ADDSLOTS", "16003"))
		h.persist()
		if got := h.take(0); got != "+OK\r\n" {
			t.Errorf("%d records lost: a change returned %q", lost, got)
		}
		if got := h.do(0, "INFO persistence"); !strings.Contains(got, "aof_last_write_status:ok\r\n") {
			t.Errorf("INFO: %q", got)
		}
		owned := h.node.Owned()
		if !owned.Contains(16003) || !owned.Contains(16001) {
			t.Errorf("%d records lost: the node owns %v", lost, owned)
		}
		for end := start; end <= len(h.records); end++ {
			checkStart(t, h, end, end == len(h.records))
		}
	}
}

// checkStart starts a node from a prefix of another one's log.
func checkStart(t *testing.T, h *harness, end int, whole bool) {
	t.Helper()
	var records [][]byte
	for _, record := range h.records[:end] {
		records = append(records, []byte(record))
	}
	again := bootHarness(t, testOptions(), Recovered{Position: h.base + uint64(end), Records: records})
	again.persist()
	owned := again.node.Owned()
	if again.node.ID() != h.node.ID() || again.node.Boot() != h.node.Boot()+1 || !owned.Contains(slots.Slot(16000)) || whole && !owned.Contains(16003) {
		t.Errorf("from %d of %d records, node %v starts boot %d with slots %v", end, len(h.records), again.node.ID(), again.node.Boot(), owned)
	}
}

// A node that has lost the records with its identity does not start as a new node.
func TestLostIdentityIsRefused(t *testing.T) {
	h := openHarness(t, testOptions())
	for _, log := range []Recovered{
		{Position: 11},
		{Position: 3, Records: [][]byte{[]byte(h.records[len(h.records)-1])}}, // a raft record
	} {
		if _, err := New(testOptions(), log); !errors.Is(err, ErrIdentityLost) {
			t.Errorf("position %d, %d records: error %v", log.Position, len(log.Records), err)
		}
	}
}

// A source that crashed before it logged an open slot serves none of its keys until it learns of
// it, because the target may have created keys.
func TestOpenSlotMissingFromTheLog(t *testing.T) {
	g := newTestGroup(t, 6)
	source := g.nonVoter()
	h := g.nodes[source]
	owned := h.node.Owned()
	slot, _ := owned.Next(0)
	key := slotKey(int(slot))
	g.expect(source, "SET "+key+" 1", replyOK)
	h.send(0, request("CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "MIGRATING", nodeName(0)))
	for h.node.clients.ByID[0].Asking > 0 && g.round() { // until the target has agreed
	}
	h.step(&LogFailed{Reason: "the disk is gone"})
	h.take(0)
	g.until("the slot is open", func() bool {
		_, marked := h.node.State().OpenSlotOf(slot)
		return marked
	})
	ask := "-ASK " + strconv.Itoa(int(slot)) + " 127.0.0.1:7001\r\n"
	g.expect(source, "GET "+key+"2", ask)
	h.records = h.records[:h.durable-h.base]
	g.mute[source] = true
	h = g.restart(source)
	if _, marked := h.node.State().OpenSlotOf(slot); marked {
		t.Fatal("the log has the open slot")
	}
	g.expect(source, "GET "+key+"2", "")
	g.unmute(source)
	for range 20 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != ask {
		t.Errorf("it says %q", got)
	}
}
