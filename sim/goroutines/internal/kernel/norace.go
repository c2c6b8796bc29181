//go:build linux && (amd64 || arm64) && !race

package kernel

import "unsafe"

func releaseUnseen(_ unsafe.Pointer, release func()) { release() }
