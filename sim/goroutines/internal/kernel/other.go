//go:build !linux || !(amd64 || arm64)

package kernel

import (
	"errors"
	"os"
	"os/exec"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"github.com/ember-cluster/ember/transport"
)

// A Kernel cannot run on this system, for which there is no overlay.
type Kernel struct{}

// New returns a Kernel.
func New(Options) (*Kernel, error) { return &Kernel{}, nil }

// NullDescriptors returns none.
func NullDescriptors() []int { return nil }

// IsolateTemporaryFiles fails.
func IsolateTemporaryFiles(string) (string, error) { return "", errors.ErrUnsupported }

// NewScratch is like os.MkdirTemp, and also returns a function that removes the directory.
func NewScratch(parent, prefix string) (path string, remove func(), err error) {
	path, err = os.MkdirTemp(parent, prefix)
	return path, func() { _ = os.RemoveAll(path) }, err
}

// Boot panics.
func (*Kernel) Boot(*sim.Host, Program) sim.Process { panic("kernel: unsupported system") }

// Close does nothing.
func (*Kernel) Close() {}

// Hints returns nothing.
func (*Kernel) Hints() string { return "" }

// Inspect returns nothing.
func (*Kernel) Inspect(*sim.Host) stacks.Snapshot { return stacks.Snapshot{} }

// FindLeaks returns nothing.
func (*Kernel) FindLeaks(*sim.Host) stacks.Snapshot { return stacks.Snapshot{} }

// Finalize does nothing.
func (*Kernel) Finalize(*sim.Host) bool { return false }

// HostsWithCleanups returns nothing.
func (*Kernel) HostsWithCleanups() []string { return nil }

// RunCleanups does nothing.
func (*Kernel) RunCleanups(*sim.Host) func() bool { return func() bool { return true } }

// HasStream returns false.
func (*Kernel) HasStream(*sim.Host, transport.StreamID) bool { return false }

// LastCall returns 0.
func (*Kernel) LastCall(*sim.Host) time.Duration { return 0 }

// Switches returns nothing.
func (*Kernel) Switches() []emberabi.Switch { return nil }

// Unreached returns nothing.
func (*Kernel) Unreached() []string { return nil }

// Sends returns 0.
func (*Kernel) Sends(*sim.Host) uint64 { return 0 }

// Traffic returns nothing.
func (*Kernel) Traffic(*sim.Host) sockets.Traffic { return sockets.Traffic{} }

// ChildrenCPUTime returns 0.
func (*Kernel) ChildrenCPUTime() time.Duration { return 0 }

// OnOneCPU calls f.
func OnOneCPU(f func()) time.Duration {
	f()
	return 0
}

// CPUTime returns 0.
func (*Kernel) CPUTime() time.Duration { return 0 }

// Lock fails.
func Lock(*os.File, func()) error { return errors.ErrUnsupported }

// EndWithParent does nothing.
func EndWithParent(*exec.Cmd) {}
