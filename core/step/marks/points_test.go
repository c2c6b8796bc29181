package marks

import (
	"slices"
	"testing"
)

func TestEveryPointHasAName(t *testing.T) {
	all := PointNames()
	slices.Sort(all)
	if all[0] == "" || len(slices.Compact(all)) != int(PointCount) {
		t.Errorf("the names are %q", PointNames())
	}
}

func TestNilBuggifyTakesNoPoint(t *testing.T) {
	if Buggify(nil).Take(SmallPage) {
		t.Error("a nil Buggify forced a branch")
	}
}

func TestScaleKeepsThresholdsPositiveAndInOrder(t *testing.T) {
	if got := Scale(50).Of(64 << 10); got != 256 {
		t.Errorf("64 KiB at 50 is %d", got)
	}
	for scale := range Scale(101) {
		last := 1
		for size := 1; size < 1<<30; size += size/2 + 1 {
			got := scale.Of(size)
			if got < last || got > size || scale == 0 && got != size {
				t.Fatalf("%d at %d is %d, after %d", size, scale, got, last)
			}
			last = got
		}
	}
}
