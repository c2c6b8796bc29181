//go:build unix && !linux

package dev

import "syscall"

// childAttributes shields a child from terminal signals.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
