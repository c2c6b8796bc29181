package cluster

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// sameFailure reports whether a smaller run fails in the way of the original one: by the same check, and with nothing to say that the
// original one did not say too. Otherwise a search slides from what is wrong to what any cluster would lack in so small a plan.
func sameFailure(original, smaller *sim.Report) bool {
	if original.Signature() != smaller.Signature() {
		return false
	}
	if original.Check == "linearizability" || original.Verdict == sim.Crashed { // the check says it all
		return true
	}
	known := complaints(original.Detail)
	return !slices.ContainsFunc(complaints(smaller.Detail), func(c string) bool { return !slices.Contains(known, c) })
}

// complaints returns what a detail says, without whom it says it of: without names, numbers and what is quoted.
func complaints(detail string) []string {
	var all []string
	for _, part := range strings.Split(detail, ";") {
		if _, told, counts := strings.Cut(part, "after the world healed: "); counts {
			part = told
		}
		var words []string
		quoted := false
		for _, word := range strings.Fields(part) {
			quotes := strings.Count(word, `"`) % 2
			if !quoted && quotes == 0 && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz,.:'") == "" {
				words = append(words, word)
			}
			quoted = quoted != (quotes == 1)
		}
		all = append(all, strings.Join(words, " "))
	}
	return all
}
