package timeline

import (
	"slices"
	"strconv"
	"testing"
)

func TestLinesAreChosenByTheirLinkNotTheirPosition(t *testing.T) {
	lines := []Line{{Link: Essential}, {Link: Direct}, {Link: Indirect}, {Link: Indirect}, {}, {}, {Link: Essential}}
	for room, want := range map[int][]int{0: {0, 6}, 4: {0, 1, 3, 6}, 6: {0, 1, 2, 3, 5, 6}} {
		if got := Choose(lines, room); !slices.Equal(got, want) {
			t.Errorf("with room for %d, the lines are %v, want %v", room, got, want)
		}
	}
}

func TestALongSeriesKeepsItsEnds(t *testing.T) {
	long, short := Line{Series: "long"}, Line{Series: "short"}
	lines := []Line{long, short, long, short, {Series: "long", Link: Essential}, short, long, long}
	if got, want := Choose(lines, 100), []int{0, 1, 3, 4, 5, 7}; !slices.Equal(got, want) {
		t.Errorf("the lines are %v, want %v", got, want)
	}
}

func TestEssentialLinesLeaveRoomForDirectOnes(t *testing.T) {
	lines := slices.Concat(slices.Repeat([]Line{{Link: Direct}}, 3), slices.Repeat([]Line{{Link: Essential}}, 5), []Line{{Link: Indirect}})
	if got, want := Choose(lines, 4), []int{1, 2, 3, 4, 5, 6, 7}; !slices.Equal(got, want) {
		t.Errorf("the lines are %v, want %v", got, want)
	}
}

func TestOnlyAShortRoundIsALoop(t *testing.T) {
	const rounds = 6
	for length, want := range map[int]int{100: 200, 101: rounds * 101} {
		var lines []Line
		for i := range rounds * length {
			lines = append(lines, Line{Gist: strconv.Itoa(i % length)})
		}
		if got := len(Fold(lines)); got != want {
			t.Errorf("rounds of %d lines fold into %d, want %d", length, got, want)
		}
	}
}

func TestATimeHasOnlyTheDigitsThatTellItApart(t *testing.T) {
	got := Format([]Line{
		{At: 609375000, Text: "pause for=1.2345ms"},
		{At: 610000000, Text: "put, at 611.349161ms"},
		{At: 610909943, Text: "copy (arrives at 1m3.611134292s)"},
	})
	const want = "       609ms  pause for=1.2345ms\n       610ms  put, at 611ms\n     610.9ms  copy (arrives at 1m3.611s)\n"
	if got != want {
		t.Errorf("the lines are:\n%s", got)
	}
}
