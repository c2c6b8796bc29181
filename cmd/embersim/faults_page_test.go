package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// faultTexts has the effect of each kind of fault, and an amount to show its unit.
var faultTexts = map[sim.FaultKind]struct {
	effect string
	amount int64
}{
	sim.FaultPartition:       {"All packets are dropped.", 0},
	sim.FaultPartitionOneWay: {"Packets from `hosts` to `peers` are dropped.", 0},
	sim.FaultClog:            {"Packets are held until the fault ends.", 0},
	sim.FaultLoss:            {"That share of the packets is lost.", 50_000},
	sim.FaultDelay:           {"Packets take that much longer.", 20e6},
	sim.FaultDuplicate:       {"That share of the datagrams arrives twice.", 50_000},
	sim.FaultReorder:         {"That share of the datagrams is overtaken by later ones.", 50_000},
	sim.FaultCorrupt:         {"That share of the datagrams has bits flipped.", 1000},
	sim.FaultThrottle:        {"A link carries at most that many bytes per second.", 10_000},
	sim.FaultReset:           {"Open connections are reset.", 0},
	sim.FaultPause:           {"The host freezes while its clocks run, and then handles what has arrived.", 0},
	sim.FaultCrash: {"The power fails: the process, its connections and unsynced data are lost. " +
		"An amount [aims it](#aimed-crashes).", 2},
	sim.FaultKill:           {"The process dies, but the disk loses nothing. An amount [aims it](#aimed-crashes).", 2},
	sim.FaultWipe:           {"The power fails, and the disk is erased.", 0},
	sim.FaultUpgrade:        {"The process is killed, and `Host.Release` then returns the amount.", 3},
	sim.FaultRestart:        {"The host boots if it is down for any reason.", 0},
	sim.FaultSlow:           {"Each event takes that much longer to handle.", 1e6},
	sim.FaultDrift:          {"The monotonic clock runs fast by that share, or slow if it is negative.", 200},
	sim.FaultWallJump:       {"The wall clock jumps by that much, and back when the fault ends.", -5e9},
	sim.FaultDiskFull:       {"The disk has no free space.", 0},
	sim.FaultDiskSlow:       {"A sync takes that many times as long.", 20},
	sim.FaultDiskReadError:  {"That share of the reads fails.", 50_000},
	sim.FaultDiskWriteError: {"That share of the writes fails.", 50_000},
	sim.FaultDiskSyncError:  {"That share of the syncs fails.", 50_000},
	sim.FaultDiskLyingSync:  {"That share of the syncs of files succeeds, but makes nothing durable.", 50_000},
	sim.FaultDiskBitRot:     {"That many bits of durable data flip.", 3},
	sim.FaultMove:           {"The process is killed, and boots at the IP address with that number. With 0 the address is a new one.", 3},
	sim.FaultPoint:          {"The [point](#points) with the fault's `name` is active in that share of the calls.", 50_000},
	sim.FaultBusy:           {"The host handles no event, as in a long computation, but a `BusyProcess` can still send.", 0},
	sim.FaultSuspend:        {"The host freezes together with its monotonic clock, like a suspended machine.", 0},
	sim.FaultMTU:            {"Larger packets are dropped, so a connection stops at its first larger write.", 1400},
}

// faultConstant matches the declaration of a kind in sim/fault.go.
var faultConstant = regexp.MustCompile(`(?m)^\t(Fault[A-Z]\w+)`)

// faultGroups are the headings under which the page lists the kinds, in its order.
var faultGroups = []struct {
	heading string
	kinds   []sim.FaultKind
}{
	{"Network", []sim.FaultKind{
		sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultReset, sim.FaultLoss, sim.FaultDelay, sim.FaultThrottle,
		sim.FaultMTU, sim.FaultDuplicate, sim.FaultReorder, sim.FaultCorrupt,
	}},
	{"Process", []sim.FaultKind{
		sim.FaultKill, sim.FaultCrash, sim.FaultUpgrade, sim.FaultMove, sim.FaultRestart, sim.FaultPause, sim.FaultBusy, sim.FaultSuspend,
		sim.FaultSlow, sim.FaultPoint,
	}},
	{"Clock", []sim.FaultKind{sim.FaultDrift, sim.FaultWallJump}},
	{"Disk", []sim.FaultKind{
		sim.FaultDiskFull, sim.FaultDiskSlow, sim.FaultDiskReadError, sim.FaultDiskWriteError, sim.FaultDiskSyncError,
		sim.FaultDiskLyingSync, sim.FaultDiskBitRot, sim.FaultWipe,
	}},
}

// faultTables returns the tables of the page on faults.
func faultTables(t *testing.T) string {
	source, err := os.ReadFile("../../sim/fault.go")
	if err != nil {
		t.Fatal(err)
	}
	declarations, _, _ := strings.Cut(string(source), "faultKinds = ")
	constants := faultConstant.FindAllStringSubmatch(declarations, -1)
	if want := len(sim.FaultKinds()) + 1; len(constants) != want { // FaultKinds omits FaultPoint
		t.Fatalf("sim/fault.go seems to declare %d kinds, want %d", len(constants), want)
	}
	var tables strings.Builder
	listed := map[sim.FaultKind]int{}
	for _, group := range faultGroups {
		fmt.Fprintf(&tables, "\n### %s\n\n", group.heading)
		tables.WriteString("| Name | Constant in `sim` | `amount` | Effect | Programs | Step functions |\n|---|---|---|---|:-:|:-:|\n")
		for _, kind := range group.kinds {
			listed[kind]++
			tables.WriteString(faultRow(t, kind, constants[kind-1][1]))
		}
	}
	for i := range constants {
		if kind := sim.FaultKind(i + 1); listed[kind] != 1 {
			t.Errorf("faultGroups lists %v %d times", kind, listed[kind])
		}
	}
	return tables.String()
}

func faultRow(t *testing.T, kind sim.FaultKind, constant string) string {
	text, found := faultTexts[kind]
	if !found {
		t.Errorf("faultTexts does not describe %v", kind)
	}
	_, amount, _ := strings.Cut(sim.Fault{Kind: kind, Amount: text.amount}.String(), "amount=")
	if amount != "" {
		amount = "`" + amount + "`"
	}
	if kind.Instant() {
		text.effect += " It has no duration."
	}
	drawnBy := func(mix sim.FaultMix) string {
		if slices.ContainsFunc(mix, func(class sim.FaultClass) bool { return class.Kind == kind }) {
			return "yes"
		}
		return ""
	}
	return fmt.Sprintf("| `%v` | `%s` | %s | %s | %s | %s |\n",
		kind, constant, amount, text.effect, drawnBy(goroutines.DefaultFaults()), drawnBy(sim.DefaultFaultMix()))
}

func TestThePageOnFaultsIsCurrent(t *testing.T) {
	const (
		path   = "../../docs/simulator/faults.md"
		marker = "<!-- generated by: go test ./cmd/embersim -run PageOnFaults -rewrite -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(page), marker)
	_, after, ends := strings.Cut(rest, "\n## ")
	if !found || !ends {
		t.Fatalf("%s has no section after %s", path, marker)
	}
	want := before + marker + faultTables(t) + "\n## " + after
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date; -rewrite regenerates it", path)
	}
}
