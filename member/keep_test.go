package member_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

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
	if !strings.Contains(log.String(), "at this address, and this member has formed a cluster of its own") {
		t.Errorf("the log is:\n%s", log)
	}
}
