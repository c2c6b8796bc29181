package cluster

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// sameFailure reports whether a smaller run fails like the original: in the same check, and with no
// message that the original lacks. Otherwise shrinking would drift from the bug to a failure that
// any cluster has with so small a plan.
func sameFailure(original, smaller *sim.Report) bool {
	if original.Signature() != smaller.Signature() {
		return false
	}
	// the signature is specific enough
	if original.Check == "linearizability" || original.Verdict == sim.Crashed {
		return true
	}
	known := messageShapes(original.Detail)
	return !slices.ContainsFunc(messageShapes(smaller.Detail), func(c string) bool {
		return !slices.Contains(known, c)
	})
}

// messageShapes splits a detail at semicolons, and removes names, numbers and quoted text from each
// part.
func messageShapes(detail string) []string {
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
