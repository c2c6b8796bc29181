package script

import "github.com/ember-cluster/ember/core/store/lua"

// budget applies the memory limit to what one library call builds. The machine checks the limit
// only between calls, and a call that visits shared tables or decodes many small values can build
// far more than its arguments take.
type budget struct {
	machine *lua.Machine
	// used is the number of bytes built so far, and checked is the number known to fit.
	used, checked int
}

// The approximate sizes of decoded values, in bytes.
const (
	valueBytes  = 24
	stringBytes = 40
	tableBytes  = 96
)

// add accounts for more bytes, and returns an error if they exceed the limit.
func (b *budget) add(bytes int) error { return b.reach(b.used + bytes) }

// reach is add for a new total. It asks the machine only when the total has grown by an eighth,
// because the machine may have to count all its values.
func (b *budget) reach(total int) error {
	if b.used = total; total <= b.checked {
		return nil
	}
	b.checked = total + total/8 + 1<<10
	return b.machine.Reserve(total)
}
