package daemon

import "syscall"

// newSession returns no attributes, because Windows has no sessions.
func newSession() *syscall.SysProcAttr { return nil }
