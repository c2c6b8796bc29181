// Package spelling finds the name that a user meant to type.
package spelling

import "fmt"

// Hint returns the end of an error message, such as ": did you mean 'port'?", with the name that
// word most likely misspells. It returns "" if no name is close. format quotes the name.
func Hint(word, format string, names []string) string {
	name := nearest(word, names)
	if name == "" {
		return ""
	}
	return ": did you mean " + fmt.Sprintf(format, name) + "?"
}

// nearest returns the name with the least distance from word, or "" if none is close.
func nearest(word string, names []string) string {
	nearest, best := "", len(word)/4+2
	for _, name := range names {
		if len(word) > 2*len(name)+2 { // too far, and the distance of a huge word takes long
			continue
		}
		if distance := editDistance(word, name); distance < best {
			nearest, best = name, distance
		}
	}
	return nearest
}

// editDistance returns the optimal string alignment distance: the number of insertions, deletions,
// substitutions and swaps of adjacent bytes that turn a into b.
func editDistance(a, b string) int {
	// rows holds the last three rows of the matrix. rows[i%3][j] is the distance of a[:i] to b[:j].
	var rows [3][]int
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		row, last, beforeLast := rows[i%3], rows[(i+2)%3], rows[(i+1)%3]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replaced := last[j-1]
			if a[i-1] != b[j-1] {
				replaced++
			}
			row[j] = min(replaced, last[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], beforeLast[j-2]+1)
			}
		}
	}
	return rows[len(a)%3][len(b)]
}
