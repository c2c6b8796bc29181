//go:build !linux

package aof

// InUse reports whether Redis or Valkey still runs in the directory. Only Linux shows that.
func (Location) InUse() bool { return false }
