package kernel

import (
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// oldCall answers nothing, because only amd64 has older calls.
func (*process) oldCall(*caller.Call) (n int, err unix.Errno, answered bool) { return 0, 0, false }

var oldCallNames map[uintptr]string
