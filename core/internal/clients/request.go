package clients

import (
	"iter"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
)

// Request is one command, or the error in its framing.
type Request struct {
	// Input is the index of the client's input in its batch.
	Input int
	// End is the offset just past the command in that input.
	End  int
	Args [][]byte
	Err  error
	Spec *command.Spec
	Slot slots.Slot
	Keys KeyState
	// ReplySize is set once the fast path has executed the command.
	ReplySize uint32
	// Refusal is set if the command was found to be refused while it was checked for waiting.
	Refusal error
}

// KeyState classifies a command's keys.
type KeyState uint8

// The states of a command's keys.
const (
	Keyless   KeyState = iota // the command has no keys
	OneSlot                   // all keys are in one slot
	CrossSlot                 // not all keys are in the slot of the first
	Malformed                 // unknown command, wrong arity, or no key positions
)

// Sunsubscribe changes only the connection, so it runs wherever the slots of its channels are.
var Sunsubscribe = command.Lookup([]byte("sunsubscribe"))

// FindSlot sets the slot of a command's keys.
func (p *Request) FindSlot(keys command.KeyRange) {
	if keys.Count == 0 || p.Spec == Sunsubscribe {
		return
	}
	p.Slot = slots.Of(p.Args[keys.First])
	p.Keys = OneSlot
	for i := 1; i < keys.Count; i++ {
		if slots.Of(p.Args[keys.At(i)]) != p.Slot {
			p.Keys = CrossSlot
			return
		}
	}
}

// AllowsFastPath reports whether the command itself is eligible for the fast path.
func (p *Request) AllowsFastPath() bool { return p.Keys == OneSlot && p.Spec.AllowsFastPath() }

// KeysOf yields the keys of a command, or of all commands that EXEC would run.
func (c *Client) KeysOf(p *Request) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		all := c.Queue
		if p.Spec != execSpec {
			all = []Queued{{Spec: p.Spec, Args: p.Args}}
		}
		for i := range all {
			keys, _ := all[i].Spec.KeyPositions(all[i].Args)
			for at := range keys.Count {
				if !yield(all[i].Args[keys.At(at)]) {
					return
				}
			}
		}
	}
}

// FirstKeyOf returns the first key of KeysOf, or nil.
func (c *Client) FirstKeyOf(p *Request) []byte {
	for key := range c.KeysOf(p) {
		return key
	}
	return nil
}

// ChangesData reports whether a command, or a command that EXEC would run, is a write.
func (c *Client) ChangesData(spec *command.Spec) bool {
	if spec == execSpec {
		return slices.ContainsFunc(c.Queue, func(q Queued) bool { return isWrite(q.Spec) })
	}
	return isWrite(spec)
}

// UsesOnlyChannels reports whether a command, or each command that EXEC would run, is one of
// pub/sub.
func (c *Client) UsesOnlyChannels(spec *command.Spec) bool {
	if spec == execSpec {
		return !slices.ContainsFunc(c.Queue, func(q Queued) bool { return !q.Spec.Flags.Has(command.PubSub) })
	}
	return spec.Flags.Has(command.PubSub)
}

// QueuesKeylessWrite reports whether EXEC would run a write that names no key, such as FLUSHALL.
func (c *Client) QueuesKeylessWrite() bool {
	return slices.ContainsFunc(c.Queue, func(q Queued) bool {
		keys, _ := q.Spec.KeyPositions(q.Args)
		return keys.Count == 0 && isWrite(q.Spec)
	})
}

// flushSlotSpec is the one command that deletes live keys without the Write flag.
var flushSlotSpec = command.Resolve([][]byte{[]byte("cluster"), []byte("flushslot")})

func isWrite(spec *command.Spec) bool { return spec.Flags.Has(command.Write) || spec == flushSlotSpec }

// MayWrite reports whether a command may change data or publish a message.
func (c *Client) MayWrite(spec *command.Spec) bool {
	if spec == nil {
		return false
	}
	if spec != execSpec {
		return spec.Flags.Has(command.Write) || spec.MayReplicate
	}
	for i := range c.Queue {
		if c.MayWrite(c.Queue[i].Spec) {
			return true
		}
	}
	return false
}

// MayGrow reports whether a command, or a command that EXEC would run, may need more memory.
func (c *Client) MayGrow(spec *command.Spec) bool {
	if spec != execSpec {
		return spec.Flags.Has(command.DenyOOM)
	}
	for i := range c.Queue {
		if c.Queue[i].Spec.Flags.Has(command.DenyOOM) {
			return true
		}
	}
	return false
}

// CloneArguments returns a copy of arguments that outlives the input.
func CloneArguments(args [][]byte) [][]byte {
	cloned := make([][]byte, len(args))
	for i, arg := range args {
		cloned[i] = append([]byte{}, arg...)
	}
	return cloned
}

// MayReadData reports whether a command that names no key may read or change data. A script may,
// so it waits for the lease. Once the lease has timed out, a script runs instead, and the node
// refuses those of its commands that really use data.
func MayReadData(spec *command.Spec, leaseTimedOut bool) bool {
	return spec.UsesData() || (spec.Flags.Has(command.NoMandatoryKeys) && !leaseTimedOut)
}
