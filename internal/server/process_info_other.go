//go:build !linux

package server

// usageOfThread is no number that getrusage knows: only Linux tells of one thread.
const usageOfThread = -1 << 30
