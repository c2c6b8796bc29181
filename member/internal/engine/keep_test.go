package engine_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// The tests in this file check that an operator's mistake deletes no state.

// withKeyA returns running stores without clients, the one that has written the key "a", and their log.
func withKeyA(t *testing.T, size int) (s *stores, owner string, log *strings.Builder) {
	t.Helper()
	s, log = newStores(1, size), &strings.Builder{}
	s.options.Seeds, s.options.Logger = s.options.Seeds[:1], slog.New(slog.NewTextHandler(log, nil))
	s.await(t, s.names...)
	s.Run(s.Now() + 5*time.Second) // all become voters
	owner = s.holderOf("a")
	if err := s.store(owner).write("a", "kept", true); err != nil {
		t.Fatal(err)
	}
	return s, owner, log
}

func (s *stores) expectKeyA(t *testing.T, name string, log *strings.Builder, logged string) {
	t.Helper()
	if value, _ := s.store(name).read("a"); value != "kept" || !strings.Contains(log.String(), logged) {
		t.Errorf("%s has the value %q, and the log should have %q:\n%s", name, value, logged, log)
	}
}

func TestOnlyMemberDoesNotGiveUpItsStateToJoinAnotherCluster(t *testing.T) {
	s, owner, log := withKeyA(t, 1)
	s.options.Seeds, s.options.Balance = nil, true
	s.addStore("m2") // it forms a cluster too
	s.Run(s.Now() + 5*time.Second)
	s.options.Seeds = []string{"10.0.0.2:7946"}
	s.fault(t, sim.FaultKill, time.Millisecond, owner)
	s.Run(s.Now() + 20*time.Second)
	if _, held := s.member(owner).Holds("a"); !held {
		t.Error("the member has lost the slot")
	}
	s.expectKeyA(t, owner, log, "stays out of another cluster")
}

func TestWipedSeedWithAClusterOfItsOwnStopsAndSaysWhy(t *testing.T) {
	s, _, log := withKeyA(t, 3)
	s.fault(t, sim.FaultPartition, 0, "m1")
	s.fault(t, sim.FaultWipe, time.Millisecond, "m1")
	s.Run(s.Now() + 10*time.Second)
	s.Heal()
	s.Run(s.Now() + 20*time.Second)
	if !strings.Contains(log.String(), `"the member stops" cause="there is another cluster at`) {
		t.Errorf("the log is:\n%s", log)
	}
}

// A member without State may claim from one with State only while that is down.
func TestSlotThatIsTakenWithoutAMoveIsNotDropped(t *testing.T) {
	s, owner, log := withKeyA(t, 3)
	s.addHost("plain") // it has no State
	s.await(t, s.names...)
	s.fault(t, sim.FaultCrash, 10*time.Second, owner)
	s.Run(s.Now() + 5*time.Second)
	s.must(t, func(done func(error)) { s.member("plain").Claim([]engine.Range{all}, done) })
	s.Run(s.Now() + 15*time.Second)
	s.expectKeyA(t, owner, log, "has taken slots without their state")
}

func TestMemberWithOlderLabelsStopsInsteadOfDroppingItsSlots(t *testing.T) {
	s, source, log := withKeyA(t, 3)
	_, target := s.ends()
	disk := s.Host(target).Disk()
	if err := s.handOverA(source, target); err != nil {
		t.Fatal(err)
	}
	s.Run(s.Now() + time.Second)
	const labels = "member.labels"
	noLabels := string(s.member(target).View().Cluster) + "\n\n"
	if err := errors.Join(s.store(target).write("old", noLabels, true), disk.Rename("key-old", labels), disk.Sync()); err != nil {
		t.Fatal(err)
	}
	s.fault(t, sim.FaultKill, time.Millisecond, target)
	s.Run(s.Now() + 10*time.Second)
	if holder := s.holderOf("a"); holder != "" {
		t.Errorf("%s holds the key", holder)
	}
	disk = s.Host(target).Disk()
	if err := errors.Join(disk.Remove(labels), disk.Sync()); err != nil {
		t.Fatal(err)
	}
	s.Run(s.Now() + 10*time.Second)
	s.awaitHolder(t, target)
	s.expectKeyA(t, target, log, "delete the file "+labels)
}

func TestClaimSurvivesACrashBeforeTheMemberSeesIt(t *testing.T) {
	committed := 0
	for delay := time.Duration(0); delay < 4*time.Millisecond; delay += 400 * time.Microsecond {
		s, owner, log := withKeyA(t, 5)
		_, claimant := s.ends()
		s.fault(t, sim.FaultCrash, 0, owner)
		s.Run(s.Now() + 10*time.Second)
		seen := false
		s.member(claimant).Claim(slotOfA, func(error) { seen = true })
		s.Run(s.Now() + delay)
		s.fault(t, sim.FaultCrash, time.Second, claimant)
		s.Run(s.Now() + 10*time.Second)
		if strings.Contains(log.String(), "the member stops") {
			t.Fatalf("after a crash at %v, the log is:\n%s", delay, log)
		}
		if !seen && s.holderOf("a") == claimant {
			committed++
		}
	}
	if committed == 0 {
		t.Error("no crash came between the proposal and its outcome")
	}
}
