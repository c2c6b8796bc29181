//go:build !linux

package nodedir

// fileIdentity is the same for all files on other systems, so a node notices no copy there.
func fileIdentity(string) string { return "" }
