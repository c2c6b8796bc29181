// Package sound has tests that must pass with every seed.
package sound

func Sign(n int) int {
	if n < 0 {
		return -1
	}
	return 1
}
