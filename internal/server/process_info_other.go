//go:build unix && !linux

package server

// usageOfThread is an invalid argument for getrusage, because only Linux reports usage per thread.
const usageOfThread = -1 << 30
