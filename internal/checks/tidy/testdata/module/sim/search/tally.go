package search

// count is in one of the files of this package that must be deterministic.
func count(m map[int]int) {
	for range m { // want map-order
	}
}
