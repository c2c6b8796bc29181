package points

import (
	"slices"
	"testing"
)

func TestEveryPointHasAName(t *testing.T) {
	all := Names()
	slices.Sort(all)
	if all[0] == "" || len(slices.Compact(all)) != int(Count) {
		t.Errorf("the names are %q", Names())
	}
}

func TestNilBuggifyTakesNoPoint(t *testing.T) {
	if Buggify(nil).Take(SmallPage) {
		t.Error("a nil Buggify forced a branch")
	}
}
