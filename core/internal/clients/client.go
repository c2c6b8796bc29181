package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// Client is one connection.
type Client struct {
	ID      step.ClientID
	Session session.Session
	Parser  resp.Parser
	// Pending is unexecuted input: an incomplete command, or what arrived while the client was
	// held.
	Pending []byte
	// reserved is how many bytes of Pending's capacity are set aside for a large argument.
	reserved int
	// lateInput counts the bytes that have arrived while the client waited, since Pending was empty.
	lateInput int
	// earlierStalls is how long its commands have stalled since Pending was empty, without the current stall.
	earlierStalls time.Duration
	// Ordinal counts the commands executed on this connection.
	Ordinal uint64
	Held    Hold
	Closed  bool
	// HasWaited is set if the next command has used up its wait for a configuration update.
	HasWaited bool
	// HasBlocked is set once the client has been blocked on keys.
	HasBlocked bool
	// Out holds the replies and pushes that cannot be sent yet.
	Out replies.Queue
	// Input is the client's index in the inputs of the running batch, or -1.
	Input int
	// Closing is set once the client has been passed to CloseLater.
	Closing bool
	transaction
	proposals
	move
	probe
}

// proposals holds a client's configuration changes whose outcome is still open.
type proposals struct {
	// Changes are in the order in which they were proposed.
	Changes []*topology.Command
	// Ahead is Basis with all Changes applied, or nil if it has not been computed.
	Ahead, Basis *topology.State
	// RepliesOwed counts the replies that depend on another node or server.
	RepliesOwed int
	// Asking counts the changes that wait for other nodes' consent. Later commands must wait.
	Asking int
}

// MaxProposals limits how many changes one client may have in flight.
const MaxProposals = 64

// HoldForProposals holds a client whose next command may depend on its pending changes. Commands
// that are proposals themselves do not wait, so that many can be committed together.
func (c *Client) HoldForProposals(p *Request) bool {
	if len(c.Changes) == 0 && c.RepliesOwed == 0 {
		return false
	}
	mayProposeMore := len(c.Changes) < MaxProposals && c.RepliesOwed+c.Asking == 0
	if mayProposeMore && p.Spec != nil && p.Spec.Proposes && c.keepsOrder(p.Spec) {
		return false
	}
	c.Held |= HeldByProposal
	return true
}

// keepsOrder reports whether a command's change would commit after the client's pending ones. Those
// that unassign slots have a queue of their own.
func (c *Client) keepsOrder(spec *command.Spec) bool {
	deletes := spec.Name == "cluster|delslots" || spec.Name == "cluster|delslotsrange" || spec.Name == "cluster|flushslots"
	return !slices.ContainsFunc(c.Changes, func(change *topology.Command) bool { return unassigns(*change) != deletes })
}

// unassigns reports whether a change is a DeleteSlots or contains one.
func unassigns(change topology.Command) bool {
	batch, _ := change.(topology.Batch)
	_, deletes := change.(topology.DeleteSlots)
	return deletes || slices.ContainsFunc(batch.Commands, unassigns)
}

// ReleaseIfDone lets the client continue once all its proposals have an outcome.
func (c *Client) ReleaseIfDone() {
	if len(c.Changes) == 0 && c.RepliesOwed == 0 {
		c.Held &^= HeldByProposal
	}
}

// PortFor returns the port on which the client should connect to a node.
func (c *Client) PortFor(node *topology.Node) uint16 {
	if c.Session.TLS {
		return node.TLSPort
	}
	return node.ClientPort
}

// AddressOf returns the endpoint and the port to which the client is redirected for a node.
func (c *Client) AddressOf(view *topology.View, node *topology.Node) (endpoint string, port uint16) {
	shown := node.ForClient(c.Session.UsesIPv6())
	return view.EndpointOf(&shown), c.PortFor(&shown)
}
