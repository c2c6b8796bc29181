//go:build !linux

package servertest

// KeepFilesInMemory does nothing, because only Linux has /dev/shm.
func KeepFilesInMemory() {}
