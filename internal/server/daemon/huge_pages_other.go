//go:build !linux

package daemon

// hugePages does nothing on systems other than Linux.
type hugePages struct{}

func newHugePages() *hugePages { return &hugePages{} }

func (*hugePages) advise([]byte) {}

func (*hugePages) withdraw() {}
