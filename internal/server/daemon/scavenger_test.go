package daemon

import (
	"runtime/debug"
	"testing"
)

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
	type sample struct{ held, objects, free uint64 }
	for _, test := range []struct {
		name     string
		overhead uint64
		samples  []sample
		want     string
	}{
		{"empty", 0, []sample{{}, {}, {}}, "..."},
		{"growing data", 0, []sample{{100 * mega, 101 * mega, 0}, {900 * mega, 901 * mega, 5 * mega}}, ".."},
		{"all flushed", 0, []sample{{300 * mega, 301 * mega, 0}, {0, 301 * mega, 0}}, ".!"},
		{"a little deleted", 0, []sample{{60 * mega, 61 * mega, 0}, {50 * mega, 61 * mega, 0}, {50 * mega, 61 * mega, 0}}, "..!"},
		{
			"deleted and written again", 0,
			[]sample{{60 * mega, 61 * mega, 0}, {50 * mega, 61 * mega, 0}, {60 * mega, 61 * mega, 0}}, "...",
		},
		{"large overhead", 200 * mega, []sample{{mega, 210 * mega, 0}, {mega, 220 * mega, 0}}, ".."},
		{"smaller overhead, then garbage", 200 * mega, []sample{{mega, 11 * mega, 0}, {mega, 111 * mega, 0}}, ".!"},
		{"slack grows with the data", 0, []sample{{8000 * mega, 8900 * mega, 900 * mega}, {8000 * mega, 9100 * mega, 0}}, ".!"},
		{"free for a moment", 0, []sample{{mega, mega, 300 * mega}, {mega, mega, 0}, {mega, mega, 300 * mega}}, "..."},
		{"free for long", 0, []sample{{mega, mega, 300 * mega}, {mega, mega, 200 * mega}, {mega, mega, 300 * mega}}, "..!"},
	} {
		s := &scavenger{overhead: test.overhead}
		got := ""
		for _, l := range test.samples {
			if s.wasteful(heapSample{held: l.held, objects: l.objects, free: l.free}) {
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

func TestPointersAreCollectedLessOften(t *testing.T) {
	const mega = 1 << 20
	keys := heapSample{held: 400 * mega, objects: 400 * mega, scanned: 4 * mega}
	channels := heapSample{held: 400 * mega, objects: 400 * mega, scanned: 360 * mega}
	if forKeys, forChannels := keys.percentFor(minGarbage), channels.percentFor(minGarbage); forKeys != minPercent || forChannels != 45 {
		t.Errorf("%d%% for keys and %d%% for channels", forKeys, forChannels)
	}
}

func TestOnlyASmallHeapMayMoreThanDouble(t *testing.T) {
	const mega = 1 << 20
	small, large := heapSample{held: mega, live: 2 * mega}, heapSample{held: mega, live: 60 * mega}
	idle, busy := small.percentFor(minGarbage), small.percentFor(maxGarbage)
	if forLarge := large.percentFor(maxGarbage); idle != defaultPercent || busy != 200 || forLarge != defaultPercent {
		t.Errorf("%d%% when idle, %d%% when busy, and %d%% for a large heap", idle, busy, forLarge)
	}
}

func TestSharedStringsDoNotHastenCollections(t *testing.T) {
	const mega = 1 << 20
	original := heapSample{held: 2 * mega, objects: 4 * mega, live: 4 * mega}
	copies := heapSample{held: 300 * mega, objects: 4 * mega, live: 4 * mega}
	if got, want := copies.percentFor(maxGarbage), original.percentFor(maxGarbage); got != want {
		t.Errorf("%d%% with copies that share their memory, want %d%%", got, want)
	}
}

func TestLoadingNodeCollectsRarely(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(defaultPercent))
	s := scavenger{percent: minPercent, last: heapSample{held: 1 << 30, allocated: 1 << 30}}
	sample := heapSample{held: 2 << 30, objects: 2 << 30, live: 1 << 30, allocated: 2 << 30, loading: true}
	s.wasteful(sample)
	loading := s.percent
	sample.allocated += 1 << 30
	s.wasteful(sample)
	if loading != defaultPercent || s.percent != minPercent {
		t.Errorf("the GC percent is %d while the node loads, and %d while it overwrites", loading, s.percent)
	}
	// Clients that fill a cache go on writing when it is full, and then all of that is garbage.
	s.wasteful(heapSample{held: 3 << 30, objects: 3 << 30, live: 2 << 30, allocated: 4 << 30})
	if s.percent != minPercent {
		t.Errorf("the GC percent is %d while clients fill the node", s.percent)
	}
}
