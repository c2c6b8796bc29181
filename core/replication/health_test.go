package replication

import (
	"slices"
	"strings"
	"testing"
)

func TestWhichWaitsMakeAMemberSlow(t *testing.T) {
	// Each character is a beat: w if the member owes entries, + if it does but has just stored
	// some.
	for name, test := range map[string]struct {
		beats string
		slow  bool
	}{
		"repeated waits":            {strings.Repeat("wwww...", 3), true},
		"waits without a pause":     {strings.Repeat("+www", 3), true},
		"waits that have passed":    {strings.Repeat("wwww...", 3) + strings.Repeat(".", windowBeats), false},
		"one outage":                {strings.Repeat("w", windowBeats), false},
		"a steady queue":            {strings.Repeat("+", windowBeats), false},
		"a round trip of 2 beats":   {strings.Repeat("+w", windowBeats), false},
		"a short wait now and then": {strings.Repeat("www..............", 9), false},
	} {
		var h health
		for _, beat := range test.beats {
			if beat == '+' {
				h.onProgress()
			}
			h.onBeat(beat != '.')
		}
		if h.slow() != test.slow {
			t.Errorf("%s: slow is %t", name, h.slow())
		}
	}
}

// A primary that can send but not receive could commit the removal, and no member could take over.
func TestSlowReplicaStaysWhileThePrimaryDoesNotHearIt(t *testing.T) {
	m, f := primaryWithOneReplica(true)
	f.health.waited = 0b111_0_111_0_111
	for missed, stays := range []bool{false, false, true} {
		f.missed = missed
		if next, _ := m.wanted(); slices.Equal(next, m.inSyncSet()) != stays {
			t.Errorf("after %d beats without an answer, the set is to be %v", missed, next)
		}
	}
}
