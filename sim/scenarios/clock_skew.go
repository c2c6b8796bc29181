package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// clockSkew is a dense swarm run, like some of the swarm's own, in which expired keys could come
// back.
var clockSkew = clusterScenario("clock-skew", "wall clocks differ and go back while keys expire, primaries change and slots migrate",
	defaults{duration: denseLength},
	func(s *builder) {
		s.withOperators, s.config.DropBacklog, s.speed, s.skewsClocks = true, true, denseSpeed, true
		drawSwarm(s, 0)
	})

// drawClockSkew gives a run the means to revive an expired key. The wall clocks differ by
// seconds and are set back, and expired keys stay stored, because active expiry is rare and clients
// pause the nodes.
func (s *builder) drawClockSkew() {
	if !s.skewsClocks && !(s.dense() && s.focus != onQuiet && random.Derive(s.options.Seed, "skewed").Chance(150_000)) {
		return
	}
	source := random.Derive(s.options.Seed, "clock skew")
	const skew = 3 * time.Second
	for i := range s.config.Nodes {
		s.config.Nodes[i].WallOffset = source.Duration(-skew, skew)
	}
	s.config.ExpiryInterval = source.Duration(2*time.Second, 5*time.Second)
	s.workload.Weights[cluster.FamilyExpiry], s.workload.Weights[cluster.FamilyPause] = 50, 30
	// The workload touches its keys so often that it would delete them first. These keys are
	// written once, hidden by KEYS, and read once. They share the slots that operators migrate.
	for i := range 150 {
		key := fmt.Sprintf("s{s%d}%d", source.IntN(s.workload.Strings), i)
		if i%2 == 1 {
			key = fmt.Sprintf("s{t0}%d", i)
		}
		client, at := oneOf(source, s.config.ClientNames()...), source.Duration(0, s.options.Duration*3/4)
		s.plan.Inputs = append(s.plan.Inputs,
			sim.Input{At: at, Host: client, Args: []string{"SET", key, "v", "PX", "20"}},
			sim.Input{At: at + 50*time.Millisecond, Host: client, Args: []string{"keyless", key, "KEYS", "s*"}},
			sim.Input{At: at + source.Duration(50*time.Millisecond, max(s.options.Duration/4, 50*time.Millisecond)), Host: client, Args: []string{"GET", key}})
	}
	for range source.IntN(8) {
		s.fault(sim.Fault{
			At: source.Duration(min(time.Second, s.options.Duration), s.options.Duration), Kind: sim.FaultWallJump, Hosts: []string{oneOf(source, s.config.NodeNames()...)},
			Amount: -int64(source.Duration(0, skew)), For: source.Duration(100*time.Millisecond, time.Second),
		})
	}
}
