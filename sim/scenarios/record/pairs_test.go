package record

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/cluster/simfile"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

var (
	pairs   = flag.Int("pairs", 0, "run each situation beside the usual disturbances, and beside every nth of the others")
	release = flag.String("release", "", "also compare each pair with what this embersim of an earlier release measures")
)

func init() { longtest.CollectRarely() }

const (
	// A disturbance begins at disturbedFrom, which is out of step with the situations, and repeats every period.
	disturbedFrom, period, disturbance = 5730 * time.Millisecond, 3 * time.Second, 250 * time.Millisecond
	// A pair that is too slow with the first seed fails if the median of these is too.
	firstOtherSeed, otherSeeds = 2, 5
)

// usual are the kinds of disturbance that every machine meets.
var usual = []sim.FaultKind{sim.FaultBusy, sim.FaultPause, sim.FaultPartition, sim.FaultDelay, sim.FaultDiskSlow}

// amounts has the amount of each kind that needs one, other than a rate.
var amounts = map[sim.FaultKind]string{
	sim.FaultDelay: "100ms", sim.FaultDiskSlow: "100x", sim.FaultThrottle: "1Mbit/s", sim.FaultSlow: "1ms", sim.FaultMTU: "1400B",
}

// TestPairs holds each situation of the record to the law of two faults, beside each kind of passing fault at
// each role. Every run is also held to the other laws. Without -pairs it runs the pairs of two situations with
// one kind.
func TestPairs(t *testing.T) {
	longtest.Costly(t)
	paths, err := filepath.Glob("*.sim")
	if err != nil || len(paths) == 0 {
		t.Fatal("there are no files: ", err)
	}
	kinds := slices.DeleteFunc(sim.FaultKinds(), func(kind sim.FaultKind) bool {
		return kind == sim.FaultRestart || spec.Passed(&sim.Fault{Kind: kind}, 0, 0) == sim.Never
	})
	if *pairs == 0 {
		paths, kinds = []string{"late-primary.sim", "starved-primary.sim"}, usual[:1]
	}
	for i, path := range paths {
		t.Run(strings.TrimSuffix(path, ".sim"), func(t *testing.T) {
			t.Parallel()
			s := newSituation(t, path)
			compareWithRelease(t, s.lines, s.first.Service.Downtime, alwaysSync)
			for j, kind := range kinds {
				for k, host := range s.roles() {
					if slices.Contains(usual, kind) || (i+j+k)%*pairs == 0 {
						t.Run(fmt.Sprintf("%v/%s", kind, host), func(t *testing.T) { s.judgePair(t, kind, host) })
					}
				}
			}
		})
	}
}

// The primary removes the replica behind the lossy link, although the other is not always prompt.
func TestLossyLinkBesideBriefPartitions(t *testing.T) {
	longtest.Costly(t)
	newSituation(t, "lossy-link.sim").judgePair(t, sim.FaultPartition, "node-3")
}

// A primary must not stand aside for dead replicas, however long they stay away, or it would miss their return.
func TestBothReplicasReturnLate(t *testing.T) {
	lines := []string{"nodes 3", "clients 2 rate=20/s keys=20", "6s kill node-2,node-3 for=11s", "duration 23s"}
	if got := downtime(t, lines, 1); got > 11500*time.Millisecond {
		t.Errorf("11 s without replicas cost %v of downtime", got)
	}
}

// A situation is a file of the record, without its expectations.
type situation struct {
	// calm lacks the events too.
	lines, calm []string
	duration    time.Duration
	// first is its run with the first seed.
	first *cluster.Result
}

func newSituation(t *testing.T, path string) *situation {
	lines, err := textfile.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	s := &situation{duration: read(t, path).Duration()}
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return line == "" || line[0] == '#' || strings.HasPrefix(line, "expect") || strings.HasPrefix(line, "duration")
	})
	s.lines = append(lines, fmt.Sprint("duration ", s.duration))
	s.calm = slices.DeleteFunc(slices.Clone(s.lines), func(line string) bool { return '0' <= line[0] && line[0] <= '9' })
	s.first = playLines(t, s.lines, 1)
	return s
}

// shards returns the members of each shard at the start, with the primary first.
func (s *situation) shards() (shards [][]string) {
	config := &s.first.Cluster.Config
	for i, primary := range config.Nodes {
		members := []string{config.NodeNames()[i]}
		for j, node := range config.Nodes {
			if node.Follows == primary.Number {
				members = append(members, config.NodeNames()[j])
			}
		}
		if primary.Share > 0 {
			shards = append(shards, members)
		}
	}
	return shards
}

func (s *situation) voters() (voters []string) {
	for _, voter := range s.first.Voters {
		voters = append(voters, strings.Fields(voter)[0]) // its zone follows
	}
	return voters
}

// roles returns the first shard's primary and a replica, and the last voter that is neither.
func (s *situation) roles() []string {
	members := s.shards()[0]
	hosts := slices.Clone(members[:min(2, len(members))])
	for _, voter := range slices.Backward(s.voters()) {
		if !slices.Contains(hosts, voter) {
			return append(hosts, voter)
		}
	}
	return hosts
}

// takesAway reports whether a kind of fault takes a host or its log away.
func takesAway(kind sim.FaultKind) bool {
	return kind.Down() || slices.Contains([]sim.FaultKind{sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError}, kind)
}

// leavesNoSpare reports whether a disturbance takes a host away, and the situation has taken its spare. A fault
// that names a role may strike another host in their run together.
func (s *situation) leavesNoSpare(kind sim.FaultKind, host string, together *cluster.Result) bool {
	if !takesAway(kind) {
		return false
	}
	if s.takesMajority() && slices.Contains(s.shards()[0], host) {
		return true // the shard cannot replace or readmit the member until the voters return
	}
	var struck []string
	for _, f := range together.Cluster.Plan().Faults {
		struck = append(struck, f.Hosts...)
	}
	struck = slices.DeleteFunc(struck, func(other string) bool { return other == host })
	lacksCopy := func(members []string) bool { return spec.LeaveNoSpare(members, 1, struck, []string{host}) }
	voters := s.voters()
	return slices.ContainsFunc(s.shards(), lacksCopy) || spec.LeaveNoSpare(voters, len(voters)/2+1, struck, []string{host})
}

// takesMajority reports whether one fault of the situation stops so many voters that the others lack a majority.
func (s *situation) takesMajority() bool {
	voters := s.voters()
	return slices.ContainsFunc(s.first.Cluster.Plan().Faults, func(f sim.Fault) bool {
		left := slices.DeleteFunc(slices.Clone(voters), func(voter string) bool { return slices.Contains(f.Hosts, voter) })
		return f.Kind.Down() && len(left) <= len(voters)/2
	})
}

// disturb returns the line of a disturbance.
func (s *situation) disturb(kind sim.FaultKind, host string) string {
	line := fmt.Sprintf("%v %v %s every=%v times=%d", disturbedFrom, kind, host, period, max(2, (s.duration-disturbedFrom)/period))
	if !kind.Instant() {
		line += fmt.Sprint(" for=", disturbance)
	}
	if kind.Chance() {
		return line + " amount=30%"
	} else if amount, needed := amounts[kind]; needed {
		return line + " amount=" + amount
	}
	return line
}

func (s *situation) judgePair(t *testing.T, kind sim.FaultKind, host string) {
	extra := []string{s.disturb(kind, host)}
	pair, alone := slices.Concat(s.lines, extra), slices.Concat(s.calm, extra)
	together := playLines(t, pair, 1)
	first, both := s.first.Service.Downtime, together.Service.Downtime
	if takesAway(kind) {
		compareWithRelease(t, pair, both, alwaysSync, oneMember)
	} else {
		compareWithRelease(t, pair, both, alwaysSync)
	}
	if both <= spec.PairLimit(first, 0) || s.leavesNoSpare(kind, host, together) || both <= spec.PairLimit(first, downtime(t, alone, 1)) {
		return
	}
	first, second, both := median(t, downtime, s.lines), median(t, downtime, alone), median(t, downtime, pair)
	if both > spec.PairLimit(first, second) {
		t.Errorf("the situation costs %v of downtime and the last line %v, but together they cost %v:\n%s", first, second, both, text(pair))
	}
}

// Two defaults give up service for safety, which those of the release do not. A comparison sets them alike in both.
const (
	alwaysSync = "appendfsync=always"
	// oneMember is only for a disturbance that takes a host away, because the default then stops writes on purpose.
	// Beside any other, the default must serve as well as the release.
	oneMember = "min-in-sync=1"
)

// withSettings returns a file with those of the settings that it does not set itself.
func withSettings(lines, settings []string) []string {
	lines = slices.Clone(lines)
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		if strings.Contains(text(lines), " "+name+"=") {
			continue
		}
		for i, line := range lines {
			if strings.HasPrefix(line, "nodes ") {
				lines[i] += " " + setting
			}
		}
	}
	return lines
}

// compareWithRelease fails if a file is clearly worse than it was in the release, if both have the settings.
// now is its downtime without them, and with the first seed.
func compareWithRelease(t *testing.T, lines []string, now time.Duration, settings ...string) {
	isWorse := func(now, before time.Duration) bool { return now > spec.PairLimit(before, 0) }
	lines = withSettings(lines, settings)
	if *release == "" || !isWorse(now, 0) || !isWorse(now, releasedDowntime(t, lines, 1)) {
		return
	}
	if now, before := median(t, downtime, lines), median(t, releasedDowntime, lines); isWorse(now, before) {
		t.Errorf("this file costs %v of downtime, and in the last release %v:\n%s", now, before, text(lines))
	}
}

func median(t *testing.T, measure func(*testing.T, []string, uint64) time.Duration, lines []string) time.Duration {
	var all []time.Duration
	for seed := range uint64(otherSeeds) {
		all = append(all, measure(t, lines, firstOtherSeed+seed))
	}
	slices.Sort(all)
	return all[otherSeeds/2].Round(10 * time.Millisecond)
}

func downtime(t *testing.T, lines []string, seed uint64) time.Duration {
	return playLines(t, lines, seed).Service.Downtime
}

// playLines runs a file. Its verdict may be unknown, because one fault can keep another from being played.
func playLines(t *testing.T, lines []string, seed uint64) *cluster.Result {
	file, err := simfile.Parse("pair.sim", lines)
	if err != nil {
		t.Fatalf("%v\n%s", err, text(lines))
	}
	result, err := play(file, seed)
	if err != nil {
		t.Fatalf("%v\n%s", err, text(lines))
	}
	if result.Verdict != sim.OK && result.Verdict != sim.Unknown {
		t.Fatalf("%s: %s\nreproduce with embersim run FILE --seed %d:\n%s", result.Check, result.Detail, seed, text(lines))
	}
	return result
}

// releasedDowntime is downtime in the release. It logs a file that the release refuses, as it does one with a
// newer setting, and takes its downtime to be as long as any run.
func releasedDowntime(t *testing.T, lines []string, seed uint64) time.Duration {
	file := text(lines)
	if strings.Contains(file, " appendfsync=everysec") {
		// The release trusts the unsynced log of a killed node, which can lose writes. Only after a power loss
		// does it take the care that a node now takes after either.
		file = strings.ReplaceAll(file, " kill ", " crash ")
	}
	path := filepath.Join(t.TempDir(), "pair.sim")
	if err := os.WriteFile(path, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	var complaint strings.Builder
	command := exec.Command(*release, "run", path, "--seed", fmt.Sprint(seed), "--json")
	command.Stderr = &complaint
	output, err := command.Output()
	if len(output) == 0 && strings.Contains(complaint.String(), "pair.sim, line") {
		t.Logf("the release cannot run this file: %s", &complaint)
		return 24 * time.Hour
	}
	var result struct{ Service cluster.Service }
	if invalid := json.Unmarshal(output, &result); invalid != nil {
		t.Fatalf("%v; %v: %s", invalid, err, &complaint)
	}
	return result.Service.Downtime
}

func text(lines []string) string { return strings.Join(lines, "\n") + "\n" }
