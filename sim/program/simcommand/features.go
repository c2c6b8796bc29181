package simcommand

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/sim/search"
)

// expectedMeetings is how many runs must be expected to have two features before a sweep reports
// that none had. Chance alone then explains one such pair in 3,000.
const expectedMeetings = 8

// printFeatures prints how many features of each kind no run produced, and how many pairs never
// met. With all set, it lists them. It leaves the marks to printMarks.
func printFeatures(s *Session, t *search.Tally, all bool) {
	var kinds []string
	never, total, produced := map[string][]string{}, map[string]int{}, false
	for _, feature := range t.Plan.Features {
		kind, name, _ := strings.Cut(feature, ":")
		if total[kind]++; total[kind] == 1 && kind != "mark" {
			kinds = append(kinds, kind)
		}
		if t.RunsWith(feature) == 0 {
			never[kind] = append(never[kind], name)
		} else {
			produced = true
		}
	}
	if !produced {
		return
	}
	pairs := t.NeverMet(expectedMeetings)
	if !all {
		var counts []string
		for _, kind := range kinds {
			counts = append(counts, fmt.Sprintf("%d of %d %ss", len(never[kind]), total[kind], kind))
		}
		fmt.Fprint(s.Out, wrap("never produced: ", append(counts, fmt.Sprintf("%d pairs of common features (--gaps lists them)", len(pairs)))))
		return
	}
	for _, kind := range kinds {
		if len(never[kind]) > 0 {
			fmt.Fprint(s.Out, wrap(kind+"s that were never produced: ", never[kind]))
		}
	}
	for len(pairs) > 0 {
		first, others := pairs[0][0], []string(nil)
		for ; len(pairs) > 0 && pairs[0][0] == first; pairs = pairs[1:] {
			others = append(others, pairs[0][1])
		}
		fmt.Fprint(s.Out, wrap(first+" never met: ", others))
	}
}
