package process

import (
	"hash/crc32"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// contract checks what a node promises its driver. It appends only to a data log that is ready,
// leaves a record's buffer alone until that is persisted, and holds a client until its output has
// drained.
type contract struct {
	*facts.Node
	borrowed []borrowedRecord
	draining []core.ClientID
}

// borrowedRecord is a record whose buffer the node must not change until it is persisted.
type borrowedRecord struct {
	position uint64
	bytes    []byte
	sum      uint32
}

func watchContract(n *facts.Node) {
	c := &contract{Node: n}
	n.StepBegins.Subscribe(c.checkEvent)
	n.Outputs.Subscribe(c.checkOutput)
	n.DataLogWritten.Subscribe(func(e *core.Effect) {
		c.borrowed = append(c.borrowed, borrowedRecord{e.Position, e.Bytes, crc32.ChecksumIEEE(e.Bytes)})
	})
	n.DataLogRepaired.Call(func() { c.borrowed = nil })
	n.Executes.Subscribe(func(e *facts.Execution) {
		// A command that was executed before had been blocked.
		if slices.Contains(c.draining, e.Client) && e.Connection.Command(e.Ordinal).Executed == 0 {
			n.Failf("held client", "executed a command of a client whose output has not drained")
		}
	})
}

func (c *contract) checkEvent(step *facts.Step) {
	switch e := step.Event.(type) {
	case *core.ClientDrained:
		c.release(e.Client)
	case *core.ClientClosed:
		c.release(e.Client)
	case *core.ClientOpened:
		c.release(e.Client)
	case *core.Persisted:
		for e.Log == core.DataLog && len(c.borrowed) > 0 && c.borrowed[0].position <= e.Position {
			// After a failure the node owns the buffers again.
			if r := &c.borrowed[0]; crc32.ChecksumIEEE(r.bytes) != r.sum && !c.Driver.LogFailed(core.DataLog) {
				c.Failf("lent record", "modified the buffer of data log record %d before it was persisted", r.position)
			}
			c.borrowed = c.borrowed[1:]
		}
	}
}

func (c *contract) release(client core.ClientID) {
	c.draining = slices.DeleteFunc(c.draining, func(other core.ClientID) bool { return other == client })
}

func (c *contract) checkOutput(e *core.Effect) {
	switch e.Kind {
	case core.ReplyAndDrain:
		c.draining = append(c.draining, e.Client)
	case core.CloseClient:
		c.release(e.Client)
	case core.Append:
		if e.Log == core.DataLog && (c.Driver.Loads() || !c.Driver.DataFiles().Open) {
			c.Failf("data log", "appended record %d before its data log was ready", e.Position)
		}
	}
}
