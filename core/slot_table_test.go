package core

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// slotTable lists what each slot command does in each state of the slot, on each of three nodes:
// the owner A, the target T, and the uninvolved B. Its columns are separated by "|":
//   - the state, the node and the command
//   - the reply of Redis 7.0.15
//   - the reply of Ember, or "same"
//   - the owner afterwards, the open slot that A, T and B show, and their keys Ember differs where
//     Redis would lose keys or leave its nodes in permanent disagreement.
const slotTable = "testdata/slots.txt"

// slotStates lists the commands that bring a slot of A into each state, each after the node that
// gets it. KEY is a key of the slot.
var slotStates = map[string][]string{
	"unassigned":      {"A CLUSTER DELSLOTS SLOT"},
	"owned":           {},
	"keys":            {"A SET KEY 1"},
	"migrating":       {"A CLUSTER SETSLOT SLOT MIGRATING T"},
	"migrating+keys":  {"A SET KEY 1", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"importing":       {"T CLUSTER SETSLOT SLOT IMPORTING A"},
	"both":            {"T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"both+keys at A":  {"A SET KEY 1", "T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"both+keys at T":  {"T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T", "T ASKING", "T SET KEY 2"},
	"both+keys at AT": {"A SET KEY 1", "T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T", "T ASKING", "T SET KEY2 2"},
}

func TestSlotCommandTable(t *testing.T) {
	t.Parallel()
	file, err := os.Open(slotTable)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	g := newTestGroup(t, 3)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	slot := 0
	for lines := bufio.NewScanner(file); lines.Scan(); slot++ {
		columns := strings.Split(lines.Text(), "|")
		if len(columns) != 4 {
			t.Fatalf("%q does not have four columns", lines.Text())
		}
		for i := range columns {
			columns[i] = strings.TrimSpace(columns[i])
		}
		what, redis, want := columns[0], columns[1], columns[2]
		if want == "same" {
			want = redis
		}
		if got := g.execute(what, slot); got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
		if got := g.standing(slot); got != columns[3] {
			t.Errorf("%s: then %q, want %q", what, got, columns[3])
		}
	}
	if slot < 300 {
		t.Errorf("%d rows", slot)
	}
}

// execute sets up the state and sends the command of the table's first column, and returns the
// reply.
func (g *testGroup) execute(what string, slot int) string {
	g.t.Helper()
	state, rest, _ := strings.Cut(what, ", ")
	node, command, _ := strings.Cut(rest, ", ")
	steps, known := slotStates[state]
	if !known {
		g.t.Fatalf("there is no state %q", state)
	}
	for _, step := range steps {
		at, words, _ := strings.Cut(step, " ")
		if got := g.tell(at, words, slot); got != "OK" {
			g.t.Fatalf("%s: %s: %s", what, step, got)
		}
	}
	return g.tell(node, "CLUSTER "+command, slot)
}

// tell sends a command to A, T or B. The command and the returned reply use the table's names for
// the nodes, the slot and its keys.
func (g *testGroup) tell(node, words string, slot int) string {
	fields := strings.Fields(words)
	for i, word := range fields {
		switch word {
		case "A", "T", "B":
			fields[i] = nodeName(strings.Index("ATB", word))
		case "SLOT":
			fields[i] = fmt.Sprint(slot)
		case "KEY":
			fields[i] = slotKey(slot)
		case "KEY2":
			fields[i] = slotKey(slot) + "2"
		}
	}
	reply := strings.TrimSpace(g.do(strings.Index("ATB", node), strings.Join(fields, " ")))
	return strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(reply, "+"), "-ERR "), fmt.Sprint("lot ", slot), "lot SLOT")
}

// standing returns the slot's owner, on which all nodes must agree, and the open slot and number of
// keys on A, T and B.
func (g *testGroup) standing(slot int) string {
	owners, ways, keys := "", make([]string, 3), ""
	for i, h := range g.nodes {
		owner, assigned := h.node.State().Owner(slots.Slot(slot))
		if name := "-"; !assigned {
			owners += name
		} else {
			owners += string("ATB"[owner.ID[0]-1])
		}
		_, rest, open := strings.Cut(g.do(i, "CLUSTER NODES"), fmt.Sprintf(" [%d-", slot))
		for ; open; _, rest, open = strings.Cut(rest, fmt.Sprintf(" [%d-", slot)) {
			ways[i] += rest[:1] + string("ATB"[rest[3]-'1']) // as in >-0200…
		}
		keys += fmt.Sprint(h.node.space.Count(slots.Slot(slot)))
	}
	if strings.Trim(owners, owners[:1]) != "" {
		return "the nodes disagree: " + owners
	}
	return fmt.Sprintf("%s [%s] %s", owners[:1], strings.Join(ways, " "), keys)
}
