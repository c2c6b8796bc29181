//go:build !amd64

package command

// countBlocks leaves all of text to the caller on architectures without an assembly implementation.
func countBlocks(text []byte) (count int, rest []byte) { return 0, text }
