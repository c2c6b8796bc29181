package kernel

import "golang.org/x/sys/unix"

// oldCall answers nothing, because only amd64 has older calls.
func (*process) oldCall(*call) (n int, err unix.Errno, answered bool) { return 0, 0, false }

var oldCallNames map[uintptr]string
