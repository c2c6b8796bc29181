package gossip

import (
	"slices"
	"testing"
	"time"
)

// "Lifeguard reduces false positives by more than 50×", most of it by LHA-Suspicion, while a SWIM
// group with slow members has many. The published sums for α=5, β=6 are 339002 for SWIM, 10174 for
// LHA-Suspicion and 5193 for Lifeguard.
func TestLifeguard_V_FalsePositives(t *testing.T) {
	falsePositives := map[Variant]int{}
	for _, v := range Variants {
		for seed := uint64(1); seed <= 5; seed++ {
			falsePositives[v] += blockedRun(t, v, seed, 8, 16*time.Second, 64*time.Millisecond)
		}
	}
	t.Log(falsePositives)
	if falsePositives[SWIM] < 50 {
		t.Errorf("SWIM had %d false positives: the experiment is vacuous", falsePositives[SWIM])
	}
	for v, percent := range map[Variant]int{LHAProbe: 110, LHASuspicion: 10, Buddy: 115, Lifeguard: 5} {
		if falsePositives[v]*100 > falsePositives[SWIM]*percent {
			t.Errorf("%v had %d false positives, SWIM %d: want at most %d %%", v, falsePositives[v], falsePositives[SWIM], percent)
		}
	}
}

// "… without an increase of the median detection time". The published medians at n=128 are 12.44 s
// for SWIM and 12.45 s for Lifeguard until the first detection, and 12.90 s and 12.91 s until full
// dissemination.
func TestLifeguard_V_DetectionLatency(t *testing.T) {
	for _, v := range []Variant{SWIM, Lifeguard} {
		var first, all []time.Duration
		for seed := uint64(1); seed <= 11; seed++ {
			g := newGroup(t, 128, DefaultConfig().With(v), seed)
			g.run(15 * time.Second)
			g.crash(5)
			crashed, verdict := g.now, time.Duration(0)
			g.onChange = func(_ int, c Change) {
				if c.Health == Dead && verdict == 0 {
					verdict = g.now - crashed
				}
			}
			all = append(all, g.mustAgree(time.Minute))
			first = append(first, verdict)
		}
		slices.Sort(first)
		slices.Sort(all)
		t.Logf("%v: first detection after %v, all know after %v (medians)", v, first[5], all[5])
		if first[5] < 11*time.Second || first[5] > 13500*time.Millisecond {
			t.Errorf("%v: median time to the first detection is %v, published are 12.4 s", v, first[5])
		}
		if all[5]-first[5] > time.Second {
			t.Errorf("%v: from the first detection to the last takes %v, published are 0.5 s", v, all[5]-first[5])
		}
	}
}
