//go:build !linux

package simulator

// adviseHugePages does nothing on systems other than Linux.
func adviseHugePages([]byte) {}
