package configuration

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// replies checks that a node has applied a change when it replies OK, because the operator may
// query it next.
type replies struct {
	node     *facts.Node
	versions versions
	// requests has the state of each operator's connection.
	requests map[core.ClientID]*request
}

// request is the node's side of an operator's connection, which has one command in flight at a
// time, and perhaps another pipelined after it.
type request struct {
	parser resp.Parser
	input  []byte
	// words is the unanswered command, or nil. It arrived at the time at, by the node's clock,
	// when the node had the configuration since.
	words []string
	at    time.Duration
	since *topology.State
	// executed counts the commands executed since then, and atNext is the node's configuration when
	// it executed the second one, or nil.
	executed int
	atNext   *topology.State
}

// A goal reports whether a configuration has what a command has asked for.
type goal func(*topology.State) bool

func watchReplies(run *facts.Run, all versions) {
	run.Booted.Subscribe(func(n *facts.Node) {
		c := &replies{node: n, versions: all, requests: map[core.ClientID]*request{}}
		n.StepBegins.Subscribe(c.receive)
		n.Executes.Subscribe(c.recordExecution)
		n.Outputs.Subscribe(c.checkOutput)
	})
}

func (c *replies) receive(step *facts.Step) {
	switch e := step.Event.(type) {
	case *core.ClientOpened:
		delete(c.requests, e.Client)
		if step.Operator {
			c.requests[e.Client] = &request{}
		}
	case *core.ClientBatch:
		for _, input := range e.Inputs {
			r := c.requests[input.Client]
			if r == nil || r.words != nil { // these bytes belong to the pipelined command
				continue
			}
			r.input = append(r.input, input.Bytes...)
			if args, size, err := r.parser.Next(r.input); err == nil && size > 0 {
				*r = request{words: facts.Words(args), since: c.node.State(), at: c.node.Host.Now()}
			}
		}
	}
}

func (c *replies) recordExecution(e *facts.Execution) {
	if r := c.requests[e.Client]; r != nil {
		r.executed++
		switch r.executed {
		case 1:
			c.node.Ordered.Emit(r.words)
		case 2:
			r.atNext = c.node.State()
		}
	}
}

func (c *replies) checkOutput(effect *core.Effect) {
	if effect.Kind != core.Reply && effect.Kind != core.ReplyAndDrain {
		return
	}
	r := c.requests[effect.Client]
	if r == nil || r.words == nil {
		return
	}
	if err := c.checkReply(r, string(effect.Bytes)); err != nil {
		c.node.Failf("acknowledged change", "replied %q to %q, but %v", effect.Bytes, strings.Join(r.words, " "), err)
	}
	r.words = nil
}

func (c *replies) checkReply(r *request, reply string) error {
	n := c.node
	if waited := n.Host.Now() - r.at; strings.HasPrefix(reply, facts.NotAppliedError) && waited < n.Options.Consensus.ProposalTimeout {
		return fmt.Errorf("it gave up after only %v", waited)
	}
	reached := c.goalOf(r, reply)
	if reached == nil {
		return nil
	}
	if !c.heldBetween(r.since, n.State(), reached) {
		return fmt.Errorf("its configuration version %d lacks the change", n.State().Version)
	}
	if r.atNext != nil && !c.heldBetween(r.since, r.atNext, reached) {
		return fmt.Errorf("it executed the next command too early, in version %d", r.atNext.Version)
	}
	return nil
}

// heldBetween reports whether some version from since to now may have reached a goal, which a later
// change may have reverted. That includes a version whose contents no node has recorded.
func (c *replies) heldBetween(since, now *topology.State, reached goal) bool {
	if !facts.SameGroup(since, now) || reached(now) {
		return true
	}
	for version := since.Version; version < now.Version; version++ {
		if between := c.versions.state(now, version); between == nil || reached(between) {
			return true
		}
	}
	return false
}

// goalOf returns what the reply to a command promises, or nil.
func (c *replies) goalOf(r *request, reply string) goal {
	words, self := r.words, c.node.ID()
	if len(words) < 2 || !strings.EqualFold(words[0], "CLUSTER") {
		return nil
	}
	// CLUSTER REPLICATE may have moved the node to another shard in the meantime.
	if epoch, bumped := strings.CutPrefix(strings.TrimSpace(reply), "+BUMPED "); bumped {
		hasEpoch := func(s topology.Shard) bool { return strconv.FormatUint(s.Epoch, 10) == epoch }
		return func(state *topology.State) bool { return slices.ContainsFunc(state.Shards(), hasEpoch) }
	}
	if !strings.HasPrefix(reply, "+OK") {
		return nil
	}
	switch strings.ToUpper(words[1]) {
	case "ADDSLOTS", "ADDSLOTSRANGE":
		named, shards := facts.SlotsNamed(words), c.shardsSince(r.since, self.String())
		return func(state *topology.State) bool {
			return slices.ContainsFunc(shards, func(id topology.ShardID) bool { return named.Subtract(state.SlotsOf(id)).Empty() })
		}
	case "DELSLOTS", "DELSLOTSRANGE": // a node removes only its own slots, and a replica has none
		named := facts.SlotsNamed(words)
		return func(state *topology.State) bool {
			own, _ := state.ShardOf(self)
			return own.Primary != self || !named.Overlaps(state.SlotsOf(own.ID))
		}
	case "FORGET":
		return func(state *topology.State) bool { return indexOf(state, words[2]) < 0 }
	case "SETSLOT":
		return c.goalOfSetSlot(r)
	}
	return nil
}

func (c *replies) goalOfSetSlot(r *request) goal {
	number, _ := strconv.Atoi(r.words[2])
	slot, named := slots.Slot(number), c.shardsSince(r.since, r.words[min(4, len(r.words)-1)])
	switch strings.ToUpper(r.words[3]) {
	case "NODE":
		return func(state *topology.State) bool {
			owner, _ := state.Owner(slot)
			return slices.Contains(named, owner.ID)
		}
	case "MIGRATING":
		return func(state *topology.State) bool {
			open, _ := state.OpenSlotOf(slot)
			return slices.Contains(named, open.Target)
		}
	case "STABLE": // it has no effect on a node outside the migration
		return func(state *topology.State) bool {
			open, isOpen := state.OpenSlotOf(slot)
			own, _ := state.ShardOf(c.node.ID())
			return !isOpen || (open.Source != own.ID && open.Target != own.ID)
		}
	}
	return nil
}

// shardsSince returns the shards that the node with an ID has been in from since until now. A
// command applies to the shard that the node was in when the command was executed, although
// CLUSTER REPLICATE may move the node before the change commits.
func (c *replies) shardsSince(since *topology.State, id string) (shards []topology.ShardID) {
	now := c.node.State()
	states := []*topology.State{since, now}
	for version := since.Version + 1; version < now.Version; version++ {
		states = append(states, cmp.Or(c.versions.state(now, version), now))
	}
	for _, state := range states {
		if at := indexOf(state, id); at >= 0 {
			shards = append(shards, state.Nodes()[at].Shard)
		}
	}
	return shards
}

func indexOf(state *topology.State, id string) int {
	return slices.IndexFunc(state.Nodes(), func(n topology.Node) bool { return n.ID.String() == id })
}
