package daemon

import "testing"

// The end of a shrink gets one more release, however little the node has freed since the last.
func TestScavengerReleasesTheEndOfAShrink(t *testing.T) {
	const mega = 1 << 20
	s := &scavenger{overhead: 100 * mega}
	got := ""
	for _, held := range []uint64{60, 50, 49, 48, 48, 48, 47, 47} {
		if !s.wasteful(heapSample{held: held * mega, objects: 61 * mega}) {
			got += "."
			continue
		}
		got += "!"
		s.peak = held * mega // as release does
	}
	if want := "..!.!..."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Large amounts of garbage or long-free memory are waste. The process's own overhead is not.
func TestScavengerDetectsWaste(t *testing.T) {
	const mega = 1 << 20
	for _, test := range []struct {
		name     string
		overhead uint64
		samples  []heapSample
		want     string
	}{
		{"empty", 0, []heapSample{{}, {}, {}}, "..."},
		{"growing data", 0, []heapSample{{100 * mega, 101 * mega, 0, 0}, {900 * mega, 901 * mega, 5 * mega, 0}}, ".."},
		{"all flushed", 0, []heapSample{{300 * mega, 301 * mega, 0, 0}, {0, 301 * mega, 0, 0}}, ".!"},
		{"a little deleted", 0, []heapSample{{60 * mega, 61 * mega, 0, 0}, {50 * mega, 61 * mega, 0, 0}, {50 * mega, 61 * mega, 0, 0}}, "..!"},
		{"deleted and written again", 0, []heapSample{{60 * mega, 61 * mega, 0, 0}, {50 * mega, 61 * mega, 0, 0}, {60 * mega, 61 * mega, 0, 0}}, "..."},
		{"large overhead", 200 * mega, []heapSample{{mega, 210 * mega, 0, 0}, {mega, 220 * mega, 0, 0}}, ".."},
		{"smaller overhead, then garbage", 200 * mega, []heapSample{{mega, 11 * mega, 0, 0}, {mega, 111 * mega, 0, 0}}, ".!"},
		{"slack grows with the data", 0, []heapSample{{8000 * mega, 8900 * mega, 900 * mega, 0}, {8000 * mega, 9100 * mega, 0, 0}}, ".!"},
		{"free for a moment", 0, []heapSample{{mega, mega, 300 * mega, 0}, {mega, mega, 0, 0}, {mega, mega, 300 * mega, 0}}, "..."},
		{"free for long", 0, []heapSample{{mega, mega, 300 * mega, 0}, {mega, mega, 200 * mega, 0}, {mega, mega, 300 * mega, 0}}, "..!"},
	} {
		s := &scavenger{overhead: test.overhead}
		got := ""
		for _, sample := range test.samples {
			if s.wasteful(sample) {
				got += "!"
			} else {
				got += "."
			}
		}
		if got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}
