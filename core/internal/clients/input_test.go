package clients

import "testing"

// Each read of a pipeline continues an incomplete command. It must take a spare buffer, because its
// own becomes one afterwards.
func TestReserveTakesASpareBuffer(t *testing.T) {
	const read = 2 * maxKeptPending
	table, c := &Table{LargeArgument: largeArgument}, &Client{Pending: []byte("*1")}
	spare := make([]byte, read+read/2)
	table.spare.put(spare)
	table.reserve(c, read)
	if string(c.Pending) != "*1" || &c.Pending[0] != &spare[0] || table.spare.bytes != 0 {
		t.Errorf("%q is pending in %d bytes, and %d are spare", c.Pending, cap(c.Pending), table.spare.bytes)
	}
}
