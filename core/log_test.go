package core

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// reopen ends the log behind a position, as a disk leaves it that has failed, and tells the node that it is open again.
func (h *harness) reopen(position uint64) {
	h.t.Helper()
	h.records = h.records[:position-h.base]
	h.step(&LogReopened{Position: position})
}

// The log is opened again while the node runs. Whatever of the last records it has lost, nothing is refused any more, and every start from any
// part of it that a crash may leave finds what was durable.
func TestTheLogIsReopened(t *testing.T) {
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
			t.Errorf("the client is told %q", got)
		}
		h.expect(0, "CLUSTER ADDSLOTS 16002", "-MISCONF Errors writing to the AOF file: No space left on device\r\n")
		h.reopen(max(durable, last-min(uint64(lost), last)))
		start := len(h.records)
		h.send(0, request("CLUSTER", "ADDSLOTS", "16003"))
		h.persist()
		if got := h.take(0); got != "+OK\r\n" {
			t.Errorf("%d records lost: a change is answered by %q", lost, got)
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

// checkStart starts a node from the first records of another one's log.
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
		t.Errorf("from %d of %d records node %v begins start %d, with slots %v", end, len(h.records), again.node.ID(), again.node.Boot(), owned)
	}
}

// Records that are gone leave a node that does not know who it is. It does not begin as a new one.
func TestALostIdentityIsNoNewNode(t *testing.T) {
	h := openHarness(t, testOptions())
	for _, log := range []Recovered{
		{Position: 11},
		{Position: 3, Records: [][]byte{[]byte(h.records[len(h.records)-1])}}, // one of the consensus group
	} {
		if _, err := New(testOptions(), log); !errors.Is(err, ErrIdentityLost) {
			t.Errorf("position %d, %d records: error %v", log.Position, len(log.Records), err)
		}
	}
}

// A source whose log has no mark of a slot serves nothing of it after a crash before it has heard of the mark: keys of the slot may have been made at its target.
func TestAMarkThatIsNotInTheLog(t *testing.T) {
	g := newTestGroup(t, 6)
	source := g.nonVoter()
	h := g.nodes[source]
	owned := h.node.Owned()
	slot, _ := owned.Next(0)
	key := slotKey(t, int(slot))
	g.expect(source, "SET "+key+" 1", replyOK)
	h.send(0, request("CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "MIGRATING", nodeName(0)))
	for h.node.clients.byID[0].asking > 0 && g.round() { // until the target has agreed
	}
	h.step(&LogFailed{Reason: "the disk is gone"})
	h.take(0)
	g.until("the mark is in force", func() bool {
		_, marked := h.node.State().OpenSlotOf(slot)
		return marked
	})
	ask := "-ASK " + strconv.Itoa(int(slot)) + " 127.0.0.1:7001\r\n"
	g.expect(source, "GET "+key+"2", ask)
	h.records = h.records[:h.durable-h.base]
	g.mute[source] = true
	h = g.restart(source)
	if _, marked := h.node.State().OpenSlotOf(slot); marked {
		t.Fatal("the log has the mark")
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
