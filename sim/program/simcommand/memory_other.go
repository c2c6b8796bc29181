//go:build !linux

package simcommand

// adviseHugePages does nothing on systems other than Linux.
func adviseHugePages([]byte) {}
