//go:build !amd64

package rdb

// addBlocks leaves all of data to the caller on architectures without an assembly implementation.
func addBlocks(sum uint64, data []byte) (_ uint64, rest []byte) { return sum, data }
