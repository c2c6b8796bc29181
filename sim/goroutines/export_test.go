//go:build linux && (amd64 || arm64)

package goroutines

// SpinLimit lets a test spin for less time.
var SpinLimit = &spinLimit
