//go:build long

package longtest

func init() { tagged = true }
