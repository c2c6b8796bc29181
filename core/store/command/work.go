package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// A script pays for each command out of its time slice. The script engine charges for arguments
// and replies. A command that can do much more work than those show adds the rest to Context.Work.
// Commands such as GET and SET never do, so the accounting costs them nothing.
//
// The unit is one Lua instruction. The costs are rough, but deterministic.
const (
	// scanWork is the cost of visiting one element or key.
	scanWork = 4
	// elementWork is the cost of looking up, sorting, inserting or removing one element.
	elementWork = 32
	// distanceWork is the cost of computing one distance in a geo search.
	distanceWork = 256
	// registerWork is the cost of one pass over the registers of a HyperLogLog.
	registerWork = registerCount / 4
	// bytesPerWork is the number of bytes that can be copied or scanned for one unit.
	bytesPerWork = 16
)

// chargeBytes adds the cost of copying or scanning count bytes.
func (c *Context) chargeBytes(count int) { c.Work += count / bytesPerWork }

// chargeElements adds the cost of looking up, sorting, inserting or removing count elements.
func (c *Context) chargeElements(count int) { c.Work += count * elementWork }

// chargeScan adds the cost of visiting an element or key of the given length.
func (c *Context) chargeScan(length int) { c.Work += scanWork + length/bytesPerWork }

// chargeLookups adds the cost of looking up an element in count collections.
func (c *Context) chargeLookups(element []byte, count int) {
	c.Work += count * (elementWork + len(element)/bytesPerWork)
}

// chargeValue adds the cost of processing a whole value, which may be absent.
func (c *Context) chargeValue(value keyspace.Value) {
	switch {
	case value.Type() == keyspace.String:
		c.chargeBytes(value.Len())
	case value.Count() > 0:
		c.chargeElements(value.Count())
		c.chargeBytes(int(value.CopySize()))
	}
}
