package command

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// plainLCS returns the positions of a longest common subsequence, last first, from a table of
// lengths.
func plainLCS(a, b []byte) (positions [][2]int) {
	lengths := [][]int{make([]int, len(b)+1)}
	for i := range a {
		row := make([]int, len(b)+1)
		for j := range b {
			if row[j+1] = max(row[j], lengths[i][j+1]); a[i] == b[j] {
				row[j+1] = lengths[i][j] + 1
			}
		}
		lengths = append(lengths, row)
	}
	for i, j := len(a), len(b); i > 0 && j > 0; {
		switch {
		case a[i-1] == b[j-1]:
			i, j = i-1, j-1
			positions = append(positions, [2]int{i, j})
		case lengths[i-1][j] > lengths[i][j-1]:
			i--
		default:
			j--
		}
	}
	return positions
}

func TestLCSOfBitsAgreesWithLengths(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	text := func() (s []byte) {
		letters := 1 << r.IntN(9)
		for range r.IntN(300) >> r.IntN(4) {
			s = append(s, byte(r.IntN(letters)))
		}
		return s
	}
	for range 500 {
		a, b := text(), text()
		var got [][2]int
		table := newLCSTable(a, b)
		table.walk(func(i, j int) { got = append(got, [2]int{i, j}) })
		if want := plainLCS(a, b); !slices.Equal(got, want) || table.length != len(want) {
			t.Fatalf("%q and %q share %d: %v, want %v", a, b, table.length, got, want)
		}
	}
}
