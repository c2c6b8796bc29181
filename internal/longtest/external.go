//go:build external

package longtest

const externalTag = true
