package detection

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
)

const (
	// firstProbe is the allowance, in protocol periods, until some member probes a silent one and
	// others confirm the suspicion, which reduces its timeout to the minimum. SWIM expects the
	// first probe after 1/(1-e^-q) periods, where q is the fraction of members that are not silent.
	// With a quarter silent, the probability of no probe in 20 periods is e^-15.
	firstProbe = 20
	// spreading is the allowance, in protocol periods, for an update to reach all members. The
	// median is one to three periods.
	spreading = 10
)

// leastSuspicion returns an upper bound on the timeout of a confirmed suspicion, α·log10(n)
// periods, that is at most α/6 periods too high. It avoids floating point by counting the digits of
// n⁶: 6·log10(n) < digits.
func leastSuspicion(members int) time.Duration {
	config := gossip.DefaultConfig()
	cube := uint64(members * members * members) // its square fits for up to maxMembers
	digits := len(strconv.FormatUint(cube*cube, 10))
	// log10(n) counts as at least 1
	return config.ProbeInterval * time.Duration(config.Alpha*max(digits, 6)) / 6
}

// detectionBound is the time within which every healthy member must declare a silent one dead, in
// any variant.
func detectionBound(members int) time.Duration {
	bound := leastSuspicion(members) + (firstProbe+spreading)*gossip.DefaultConfig().ProbeInterval
	return bound.Truncate(time.Second) + time.Second
}

// checkComplete checks SWIM's completeness: every healthy member considers every silent one dead.
func (t *trial) checkComplete() {
	for about, silent := range t.isAnomalous {
		for at, m := range t.members {
			if !silent || t.isAnomalous[at] || m == nil {
				continue
			}
			if health := m.machine.Health(t.ids[about]); health != gossip.Dead {
				t.violated("%s has been silent for %v, and %s holds it %v: every healthy member must hold it dead",
					memberName(about), t.world.Now()-quiesce, memberName(at), health)
				return
			}
		}
	}
}

// unhealed describes a member that another does not see as alive, or returns "".
func (t *trial) unhealed() string {
	for at, m := range t.members {
		if m == nil {
			return memberName(at) + " has not started"
		}
		for about, id := range t.ids {
			if health := m.machine.Health(id); health != gossip.Alive {
				return fmt.Sprintf("%s holds %s %v", memberName(at), memberName(about), health)
			}
		}
	}
	return ""
}
