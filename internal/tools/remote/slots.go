package remote

import (
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
)

// Brief formats a set of slots, abbreviated to a few ranges.
func Brief(set slots.Set) string {
	const most = 3
	ranges := set.Ranges()
	if len(ranges) <= most {
		return set.String()
	}
	var shown slots.Set
	for _, r := range ranges[:most] {
		shown.AddRange(r)
	}
	return fmt.Sprintf("%s and %d more", shown, set.Len()-shown.Len())
}

// RangeArguments returns the first and last slot of each range.
func RangeArguments(set slots.Set) (bounds []string) {
	for _, span := range set.Ranges() {
		bounds = append(bounds, span.First.String(), span.Last.String())
	}
	return bounds
}

// KeyIn returns a key in a slot that begins with prefix.
func KeyIn(prefix string, slot slots.Slot) string {
	for number := 0; ; number++ {
		if tag := strconv.Itoa(number); slots.Of([]byte(tag)) == slot {
			return prefix + "{" + tag + "}"
		}
	}
}
