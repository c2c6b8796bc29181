package dev

import "syscall"

// childAttributes shields a child from terminal signals and makes it exit when its parent does,
// even if the parent is killed.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
