package detection

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// A sample passes, is deterministic, and reports measurements for each variant.
func TestRepeats(t *testing.T) {
	var outcomes []*Result
	divergence := sim.Twice(func(journal *sim.Journal) {
		options := smallSample(1)
		options.Journal = journal
		outcome, err := Run(options)
		if err != nil {
			t.Fatal(err)
		}
		outcomes = append(outcomes, outcome)
	})
	if divergence != nil {
		t.Fatal(divergence)
	}
	first, second := outcomes[0], outcomes[1]
	if first.Verdict != sim.OK || first.Hash != second.Hash || first.Events != second.Events || first.VirtualTime != second.VirtualTime {
		t.Errorf("one run: %+v\nthe other: %+v", first.Report, second.Report)
	}
	if !slices.Equal(first.Findings, second.Findings) {
		t.Errorf("one run finds %q, the other %q", first.Findings, second.Findings)
	}
	for _, v := range gossip.Variants {
		if text := strings.Join(first.Findings, "\n"); strings.Count(text, "\n"+v.String()+" ") != 3 {
			t.Errorf("%v is not in all three tables:\n%s", v, text)
		}
	}
	if other, err := Run(smallSample(2)); err != nil || other.Hash == first.Hash {
		t.Errorf("another seed gives the same history, or %v", err)
	}
}

// Each of the scenario's checks catches the bug that it is meant for.
func TestCatchesPlantedBugs(t *testing.T) {
	swim, lifeguard := newVariant(gossip.SWIM), newVariant(gossip.Lifeguard)
	impatient, patient, unconfirmed, plainSWIM := lifeguard, swim, lifeguard, lifeguard
	impatient.config.Alpha, impatient.config.Beta = 1, 1
	patient.config.Alpha = 60
	// every suspicion gets the unconfirmed timeout
	unconfirmed.config.Alpha, unconfirmed.config.Beta = 30, 1
	plainSWIM.config = swim.config

	unprobed := newVariant(gossip.SWIM)
	unprobed.build = func(config gossip.Config, index int, ids []wire.NodeID, source *random.Stream) detector {
		machine := gossip.New(config, ids[index], 1<<32, source)
		half := slices.DeleteFunc(slices.Clone(ids), func(id wire.NodeID) bool { return (memberIndex(id)+index)%2 == 1 })
		machine.SetMembers(0, half)
		return ignored{machine}
	}
	unrefuting := sabotage(gossip.SWIM, func(s *sabotaged, index int) {
		own := memberID(index).String()[:8] // as Describe prints it
		s.hears = func(payload []byte) bool {
			text := gossip.Describe(payload)
			return !strings.Contains(text, "suspect("+own) && !strings.Contains(text, "dead("+own)
		}
	})
	verbose := sabotage(gossip.SWIM, func(s *sabotaged, _ int) {
		s.sends = func(sends []gossip.Send) {
			for i := range sends {
				sends[i].Payload = append(slices.Clone(sends[i].Payload), make([]byte, wire.MaxDatagram)...)
			}
		}
	})
	garbling := sabotage(gossip.SWIM, func(s *sabotaged, _ int) {
		s.sends = func(sends []gossip.Send) {
			for i := range sends {
				sends[i].Payload = []byte{0xff}
			}
		}
	})
	broken := sabotage(gossip.SWIM, func(s *sabotaged, _ int) {
		s.checks = func() error { return errors.New("an invariant is broken") }
	})
	for _, c := range []struct {
		bug     string
		planted variant
		detail  string
	}{
		{"suspicions time out too soon", impatient, "false positives on the sample"},
		{"Lifeguard does nothing", plainSWIM, "false positives on the sample"},
		{"confirmations are ignored", unconfirmed, "every healthy member must hold it dead"},
		{"suspicions last too long", patient, "every healthy member must hold it dead"},
		{"some are never probed", unprobed, "every healthy member must hold it dead"},
		{"nobody refutes", unrefuting, "after the last anomaly member-"},
		{"datagrams are too long", verbose, "at most 1400 are allowed"},
		{"messages cannot be read", garbling, "refuses a message"},
		{"an invariant is broken", broken, "an invariant is broken"},
	} {
		variants := []variant{swim, lifeguard}
		variants[slices.IndexFunc(variants, func(v variant) bool { return v.Variant == c.planted.Variant })] = c.planted
		outcome, err := detect(smallSample(1), variants)
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Verdict != sim.Violation || !strings.Contains(outcome.Detail, c.detail) {
			t.Errorf("%s: %s: %s", c.bug, outcome.Verdict, outcome.Detail)
		}
	}
}

// The accuracy check relies on the contrast experiment, in which SWIM has false positives and
// Lifeguard almost none, for any seed and size.
func TestContrast(t *testing.T) {
	for _, members := range []int{minMembers, 16, 32} {
		for seed := uint64(1); seed <= 3; seed++ {
			cells := drawCells(seed, members, 1)
			c := cells[slices.IndexFunc(cells, func(c cell) bool { return c.experiment == contrast })]
			swim := newTrial(c, newVariant(gossip.SWIM), Watch{}).run(nil)
			lifeguard := newTrial(c, newVariant(gossip.Lifeguard), Watch{}).run(nil)
			if swim.falsePositives < 2 || lifeguard.falsePositives > swim.falsePositives/4 {
				t.Errorf("%v: SWIM has %d false positives, Lifeguard %d", c, swim.falsePositives, lifeguard.falsePositives)
			}
		}
	}
}
