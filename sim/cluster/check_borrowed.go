package cluster

import "github.com/ember-cluster/ember/core"

// Invariant: neither the node nor the driver keeps a borrowed buffer after a step. The driver
// overwrites those buffers, so that a violation makes some other check fail.

// takeBack overwrites all that a Step has borrowed or lent, once its effects are carried out: the
// bytes of the event, which the node must not keep, and those of the effects, which nobody may, but
// for records of the data log. Whoever does finds other bytes there than he has left.
func (d *driver) takeBack(event core.Event, effects []core.Effect) {
	if d.cluster.Config.Unchecked {
		return
	}
	switch e := event.(type) {
	case *core.ClientBatch:
		for i := range e.Inputs {
			spoil(e.Inputs[i].Bytes)
		}
	case *core.Datagram:
		spoil(e.Bytes)
	case *core.StreamData:
		spoil(e.Bytes)
	case *core.DataRecords:
		for _, record := range e.Records {
			spoil(record)
		}
	}
	for i := range effects {
		if e := &effects[i]; !e.Kept && (e.Kind != core.Append || e.Log != core.DataLog) {
			spoil(e.Bytes)
		}
	}
}

// spoil fills memory with bytes that mean nothing to anybody.
func spoil(bytes []byte) {
	for len(bytes) > 0 {
		bytes = bytes[copy(bytes, nonsense[:]):]
	}
}

var nonsense = func() (n [4 << 10]byte) {
	for i := range n {
		n[i] = 0xEE
	}
	return n
}()
