package cluster

import (
	"regexp"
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
	known, shapes := messageShapes(original.Detail), messageShapes(smaller.Detail)
	if !slices.ContainsFunc(shapes, func(shape string) bool { return slices.Contains(known, shape) }) {
		return false
	}
	return !slices.ContainsFunc(shapes, func(shape string) bool {
		return !slices.Contains(known, shape) && shape != sideEffectOfStall
	})
}

// sideEffectOfStall is a message that can accompany any other, depending on the last writes.
const sideEffectOfStall = "has different data than its primary"

// quotedText may have semicolons, as a transaction does. It may have been cut before its end.
var quotedText = regexp.MustCompile(`"([^"\\]|\\.)*"?`)

// messageShapes splits a detail at semicolons, and removes names, numbers and quoted text from each
// part.
func messageShapes(detail string) []string {
	var all []string
	for _, part := range strings.Split(quotedText.ReplaceAllString(detail, `""`), ";") {
		if _, told, counts := strings.Cut(part, "after the world healed: "); counts {
			part = told
		}
		isName := func(word string) bool { return strings.Trim(word, "abcdefghijklmnopqrstuvwxyz,.:'") != "" }
		all = append(all, strings.Join(slices.DeleteFunc(strings.Fields(part), isName), " "))
	}
	return all
}
