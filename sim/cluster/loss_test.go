package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// cutOffWrites returns a run in which node 1 acknowledges one write, is cut off from its replica
// and the voters, gets two more, and is replaced.
func cutOffWrites() (Config, sim.Plan) {
	config := DefaultConfig(1, 4, 1)
	config.Chaos, config.AppendFsync, config.Lease = 4*time.Second, FsyncEverySecond, 200*time.Millisecond
	config.Nodes[1].Share, config.Nodes[2].Share, config.Nodes[3] = 0, 0, NodeConfig{Follows: 1}
	set := func(at time.Duration, key, value string) sim.Input {
		return sim.Input{At: at, Host: clientName(1), Args: []string{"SET", key, value}}
	}
	return config, sim.Plan{
		Faults: []sim.Fault{{At: 2 * time.Second, For: 2 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-1"}, Peers: config.NodeNames()[1:]}},
		Inputs: []sim.Input{set(1500*time.Millisecond, "s1", "kept"), set(2010*time.Millisecond, "s1", "lost"), set(2020*time.Millisecond, "s2", "lost")},
	}
}

func TestAFailoverLosesAcknowledgedWritesOnlyUnderAsync(t *testing.T) {
	config, plan := cutOffWrites()
	r := mustRun(t, config, plan)
	if expectVerdict(t, r, sim.OK, ""); r.Audit.Lost != nil || r.Operations.Unknown == 0 {
		t.Errorf("with in-sync acknowledgement: %+v, %+v", r.Audit, r.Operations)
	}
	config.Async = true
	r = mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	if a := r.Audit; !slices.Equal(a.Lost, Tally{{lossAsync, 2}}) || a.Acknowledged != 3 || a.Judged != len(r.History.Operations) || a.Excused != nil {
		t.Errorf("under async: %+v", a)
	}
	config.Lossless = true
	expectVerdict(t, mustRun(t, config, plan), sim.Violation, lossAsync)
}

// A loss excuses one rollback of the writes that it covers, and nothing else.
func TestALossAllowsOneRollback(t *testing.T) {
	config, plan := cutOffWrites()
	config.Async = true
	for name, change := range map[string]func(c *Cluster, loss *event){
		"no loss":                  func(_ *Cluster, loss *event) { loss.loss.slots = loss.loss.open },
		"a loss of another kind":   func(_ *Cluster, loss *event) { loss.loss.async = false },
		"writes that did wait":     func(c *Cluster, _ *event) { c.nodes[0].losses.asyncUntil = 0 },
		"a longer log was ignored": func(_ *Cluster, loss *event) { loss.loss.refusal = "no" },
		"another survivor":         func(_ *Cluster, loss *event) { loss.from = 0 },
	} {
		r := mustRun(t, config, plan)
		for i := range r.History.events {
			if e := &r.History.events[i]; e.kind == eventLoss {
				change(r.Cluster, e)
			}
		}
		if err := r.Cluster.evidence().lineage.err; err == nil || !strings.Contains(err.Error(), "was lost") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Once a reply has shown one version, neither its parent nor an abandoned branch may return.
func TestShownVersionsAreFinal(t *testing.T) {
	k := newKeyVersions()
	write := func(parent *version, digest uint64) *version {
		return k.derive(&version{digest: digest, parent: parent, event: &event{}})
	}
	first := write(k.live[0], 1)
	k.show(first)
	abandoned := write(first, 2)
	if !k.isLive(first) || !k.isLive(abandoned) {
		t.Fatal("a write that nobody has seen must be optional")
	}
	k.show(first)
	if k.isLive(abandoned) || k.isLive(write(abandoned, 3)) {
		t.Error("a write may return after a reply without it")
	}
	second := write(first, 4)
	k.show(second)
	k.rollBack(1, &allowedLoss{total: true}, false)
	if survivor := k.findLive(1); survivor == nil || !slices.Equal(survivor.lost, []*version{second}) || k.findLive(0) != nil {
		t.Errorf("after a loss the survivor is %+v", survivor)
	}
	k.rollBack(9, &allowedLoss{total: true}, false)
	if k.show(second); k.findLive(1) != nil || k.findLive(9) != nil {
		t.Error("a loss outlasts the next reply, or invents a value")
	}
}
