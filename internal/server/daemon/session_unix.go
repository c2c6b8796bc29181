//go:build unix

package daemon

import "syscall"

// newSession detaches a child from the terminal.
func newSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
