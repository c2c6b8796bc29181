package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestNoticesGoOutInPieces migrates every second slot of a shard while many clients listen. Each must
// get the notice once, and no step may send much more than a MiB.
func TestNoticesGoOutInPieces(t *testing.T) {
	const firstClient, listeners = 10, 500
	g := newTestGroup(t, 2)
	source := g.nodes[0]
	for client := range ClientID(listeners) {
		source.open(firstClient + client)
		source.inline(firstClient+client, "HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON")
	}
	var ranges strings.Builder
	for slot := 0; slot < 8192; slot += 2 {
		fmt.Fprint(&ranges, " ", slot, " ", slot)
	}
	largest := 0
	source.stepped = func() {
		size := 0
		for _, effect := range source.node.at.Effects {
			if effect.Kind == Reply || effect.Kind == ReplyAndDrain {
				size += len(effect.Bytes)
			}
		}
		largest = max(largest, size)
	}
	g.awaitOK(0, "CLUSTER MIGRATESLOTS SLOTSRANGE"+ranges.String()+" NODE "+nodeName(1))
	g.within(time.Minute, "the last client has a notice", func() bool { return source.replies[firstClient+listeners-1] != "" })
	for client := range ClientID(listeners) {
		if got := source.take(firstClient + client); strings.Count(got, "SMIGRATED") != 1 || !strings.HasSuffix(got, ",8188,8190\r\n") {
			t.Fatalf("client %d got %.100q", client, got)
		}
	}
	if largest > 1100<<10 {
		t.Errorf("a step has sent %d bytes", largest)
	}
}
