package operator

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/transport"
)

// operator is the process of one operator's host.
type operator struct {
	group *Group
	env   *env.Env
	host  *sim.Host
	bus   transport.Bus
	queue []*command
	// conn is nil unless the operator has a connection for its current command.
	conn *respconn.Conn
	// due has an entry for each outstanding reply, which is true for a pipelined PING or SELECT.
	due []bool
	// deadline is when the current command times out, or when the next attempt starts.
	deadline   time.Duration
	connecting bool // the command waits until the stream is open; see needsRightNode
	opened     bool // a node has accepted the stream
	asked      bool // the command was sent and is unanswered
	checking   bool // MEET returned OK, and the operator is verifying the result
	// tried is set once a command was sent after the heal. Without a quorum, one command must be
	// seen to time out; further ones would only add their timeouts.
	tried bool
	// given is the current command's index in Group.commands.
	given int
}

// command is one input of an operator.
type command struct {
	host     string
	node     int // index of the node that it was last sent to
	args     []string
	attempts int
	// down is how long the node stays down after SHUTDOWN, or 0 for the default.
	down time.Duration
	// keys are the keys that MOVEKEYS migrates next.
	keys []string
	// leaver is the node that the first attempt has marked as leaving, or nil.
	leaver *bool
}

const (
	operatorTimeout  = 12 * time.Second
	operatorAttempts = 200
)

// ValidateInput returns an error if an operator's input is malformed.
func ValidateInput(args []string) error {
	args, err := aim.Unwrap(args)
	if err != nil {
		return err
	}
	if len(args) > 1 && args[1] == aim.Fault {
		_, err := aim.ParseFault(args)
		return err
	}
	if !env.IsNodeName(args[0]) || len(args) < 2 {
		return fmt.Errorf("an operator's input must name a node and a command")
	}
	if isDirectoryInput(args) {
		_, err := parseDirectoryInput(args)
		return err
	}
	if args[1] == moveKeysCommand {
		return validateMoveKeys(args[1:])
	}
	_, _, err = cutDowntime(args[1:])
	return err
}

// Handle implements sim.Process.
func (o *operator) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventInput:
		switch {
		case o.env.Reading: // the final reads need a cluster that no longer changes
		case e.Args[0] == aim.After:
			o.group.aims.Add(o.host.Name(), e.Args)
		case e.Args[1] == aim.Fault:
			o.group.aims.Inject(e.Args, 0)
		case e.Args[1] == recoverCommand, isDirectoryInput(e.Args):
			o.group.changeDirectory(o.host.Name(), e.Args)
		default:
			args, down, _ := cutDowntime(e.Args[1:]) // ValidateInput has checked it
			o.queue = append(o.queue, &command{host: e.Args[0], args: args, down: down})
		}
	case sim.EventStreamOpened:
		if o.isCurrent(e.Stream) {
			o.opened = true
			o.reached(e.From.Addr())
		}
	case sim.EventStreamData:
		if o.isCurrent(e.Stream) {
			o.received(e.Data)
		}
	case sim.EventStreamClosed:
		if o.isCurrent(e.Stream) {
			o.conn = nil
			switch {
			case o.asked && o.env.Strict && !o.opened: // the node is down
				o.retry()
			case o.asked && strings.EqualFold(o.queue[0].args[0], "SHUTDOWN"): // it has no reply
				o.done()
			case o.asked || o.connecting:
				o.retry()
			}
		}
	case sim.EventDeadline:
		if o.host.Now() >= o.deadline {
			o.retry()
			o.deadline = sim.Never
		}
	}
	o.work()
}

// NextDeadline implements sim.Process.
func (o *operator) NextDeadline() time.Duration { return o.deadline }

func (o *operator) idle() bool { return len(o.queue) == 0 }

// work sends the next command.
func (o *operator) work() {
	if len(o.queue) == 0 || o.asked || o.deadline != sim.Never {
		return
	}
	next := o.queue[0]
	if o.conn == nil { // an open stream stays with its node, even if another has that role by now
		next.node = o.env.IndexOf(next.host)
	}
	if next.node < 0 || o.group.namesUnknownNode(next) || (o.env.DropsBacklog() && next.isOptional()) {
		if o.env.Strict && next.node >= 0 && isMeet(next.args) { // the node will never join
			o.group.abandon(next)
		}
		o.giveUp("no node has that role")
		o.work()
		return
	}
	if (o.env.Facts.PartlyHealed && !o.env.Goals.Healed(next.node)) || o.group.isFutile(next, o.tried) {
		o.group.abandon(next)
		o.giveUp("it cannot succeed any more")
		o.work()
		return
	}
	if o.conn == nil {
		o.conn = &respconn.Conn{}
		o.conn.Open(o.bus, o.env.Addresses[next.node])
		o.opened = false
		o.due = nil
		if o.needsRightNode(next) {
			o.connecting = true
			o.deadline = o.host.Now() + operatorTimeout
			return
		}
	}
	args := next.nextArgs()
	if o.checking {
		args = []string{"CLUSTER", "NODES"}
	}
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(o.group.resolve(arg))
	}
	o.asked = true
	o.deadline = o.host.Now() + operatorTimeout
	if !o.checking {
		next.attempts++
		if next.down > 0 {
			o.env.Downtimes[next.node] = next.down
		}
		o.tried = !o.env.InChaos()
		o.group.onCommandSent(next, words)
		o.given = len(o.group.commands)
		o.group.commands = append(o.group.commands, sentCommand{
			at: o.env.Now(), from: o.host.Name(), to: o.env.Hosts[next.node].Name(), args: args, reply: noReply,
		})
	}
	var request []byte
	if selectsFirst(args) {
		request = resp.AppendCommand(request, words[:2]...)
		o.due = append(o.due, true)
		words = words[3:]
	}
	request = resp.AppendCommand(request, words...)
	o.due = append(o.due, false)
	if !o.checking && !isMeet(args) { // pipeline a command after it, as scripts do
		request = resp.AppendCommand(request, "PING")
		o.due = append(o.due, true)
	}
	o.conn.Send(request)
}

// selectsFirst reports whether an input names the database of its command:
//
//	2s input operator-1 node-1 SELECT 2 ; MIGRATE silent 6379 key 0 500
func selectsFirst(args []string) bool { return len(args) > 3 && args[0] == "SELECT" && args[2] == ";" }

// isOptional reports whether a command may be skipped after the heal. The others are under way, or
// the cluster needs them to include every node and serve every slot.
func (o *command) isOptional() bool {
	needed := func(arg string) bool {
		return slices.Contains([]string{"MEET", "ADDSLOTS", "ADDSLOTSRANGE", "STABLE", "FORGET", "CONFIG"}, strings.ToUpper(arg))
	}
	return o.attempts == 0 && !slices.ContainsFunc(o.args, needed)
}

// noReply is the reply of a sentCommand that has none.
const noReply = "no reply"

// sentCommand records one attempt of an operator's command.
type sentCommand struct {
	at       time.Duration
	from, to string
	args     []string
	reply    string
}

// needsRightNode reports whether a command would do harm on the wrong node. A person would first
// verify which node the connection has reached.
func (o *operator) needsRightNode(given *command) bool {
	if len(given.args) < 2 || !strings.EqualFold(given.args[0], "CLUSTER") {
		return false
	}
	switch strings.ToUpper(given.args[1]) {
	case "RESET", "FAILOVER":
		return true
	// an unjoined, wiped or replaced node would serve the slots as a separate cluster
	case "ADDSLOTS", "ADDSLOTSRANGE":
		return o.env.Facts.HasFault(sim.FaultMove) || o.group.mayWipe() || o.env.Facts.Repairs
	}
	return false
}

// reached handles the opening of the stream. If another node has taken over the address, the
// operator retries: that node may have received the command, but its reply does not count.
func (o *operator) reached(at netip.Addr) {
	switch {
	case o.env.Hosts[o.queue[0].node].Address() != at, o.connecting && o.env.Goals.Gone(o.queue[0].node):
		o.retry()
	case o.connecting:
		o.connecting = false
		o.deadline = sim.Never
	}
}

// retry sends the command again after a pause.
func (o *operator) retry() {
	o.hangUp()
	o.asked = false
	o.connecting = false
	o.deadline = o.host.Now() + o.group.retryPause
	if len(o.queue) > 0 && o.queue[0].attempts >= operatorAttempts {
		o.giveUp("no attempt has succeeded")
	}
}

// giveUp advances to the next command, although the current one has not succeeded.
func (o *operator) giveUp(reason string) {
	o.env.RecordUnplayed(append([]string{o.queue[0].host}, o.queue[0].args...), reason)
	o.done()
}

// done advances to the next command.
func (o *operator) done() {
	o.hangUp()
	o.queue = o.queue[1:]
	o.asked = false
	o.checking = false
	o.deadline = sim.Never
}

func (o *operator) isCurrent(stream transport.StreamID) bool {
	return o.conn != nil && o.conn.Stream == stream
}

func (o *operator) hangUp() {
	if o.conn != nil {
		o.conn.Close()
		o.conn = nil
	}
}

func (o *operator) received(data []byte) {
	o.conn.Receive(data)
	for o.conn != nil {
		var reply resp.Value
		output := o.conn.Unread()
		complete, err := o.conn.Next(&reply)
		if err != nil || (complete && len(o.due) == 0) {
			o.env.Facts.Unusable.Emit(facts.UnusableBytes(o.host.Name(), output))
			return
		}
		if !complete {
			return
		}
		ignored := o.due[0]
		o.due = o.due[1:]
		if !ignored {
			o.handleReply(&reply)
		}
	}
}

// handleReply decides whether a command is finished. A permanent error finishes it too.
func (o *operator) handleReply(reply *resp.Value) {
	o.asked = false
	o.deadline = sim.Never
	if !o.checking {
		o.group.commands[o.given].reply = fmt.Sprintf("%v, at %v", respconn.Model(reply), o.env.Now())
	}
	next := o.queue[0]
	text := string(reply.Str)
	switch {
	case o.checking && strings.Contains(text, " "+strings.TrimSuffix(o.group.resolve(next.args[2]), "\n")+":"):
		o.done()
	case o.checking:
		o.checking = false
		o.retry()
	case next.movesKeys():
		o.handleKeysReply(next, reply)
	case reply.Kind == resp.KindError:
		if isFinalError(text) {
			// no earlier attempt can have had an effect
			if next.leaver != nil && next.attempts == 1 && refusesRemoval(text) {
				*next.leaver = false
				o.env.Goals.Invalidate()
			}
			o.giveUp(text)
		} else {
			o.retry()
		}
	case isMeet(next.args):
		o.checking = true
	default:
		o.done()
	}
}

// isMeet reports whether a command is CLUSTER MEET, whose work continues after the reply.
func isMeet(args []string) bool {
	return len(args) > 1 && strings.EqualFold(args[0], "CLUSTER") && strings.EqualFold(args[1], "MEET")
}

// transientErrors are parts of the errors after which an operator retries. Case is ignored.
var transientErrors = []string{
	"outcome is unknown", "about to join", "too many", "is at epoch", "Unknown node", "Unknown shard",
	"Not every node", "LOADING Redis",
}

// refusesRemoval reports whether an error proves that CLUSTER RESET or FORGET had no effect.
func refusesRemoval(text string) bool {
	return slices.ContainsFunc([]string{"an't forget", "still owns slots", "containing keys"}, func(part string) bool {
		return strings.Contains(text, part)
	})
}

// isFinalError reports whether an error is permanent, so that a retry is pointless.
func isFinalError(text string) bool {
	return !slices.ContainsFunc(transientErrors, func(part string) bool {
		return strings.Contains(strings.ToLower(text), strings.ToLower(part))
	})
}

// namesUnknownNode reports whether a command refers to a node that is not in the run.
func (g *Group) namesUnknownNode(o *command) bool {
	return slices.ContainsFunc(o.args, func(arg string) bool {
		return len(arg) > 1 && (arg[0] == '@' || arg[0] == '#') && g.env.IndexOf(arg[1:]) < 0
	})
}

// abandon marks the nodes named by a command that the operator gives up.
func (g *Group) abandon(o *command) {
	g.env.Facts.Abandoned[o.node] = true
	for _, arg := range o.args {
		if i := g.env.IndexOf(strings.TrimLeft(arg, "@#")); i >= 0 {
			g.env.Facts.Abandoned[i] = true
		}
	}
}

// isFutile reports whether a command cannot succeed: it involves a node that is gone or whose log
// has failed, or an earlier attempt found no quorum.
func (g *Group) isFutile(o *command, tried bool) bool {
	if o.attempts > 10 && g.env.Facts.Leaving[o.node] && slices.Contains(o.args, "FORGET") {
		return true // the node has left the cluster, and so will never know the other one
	}
	if g.env.Facts.Leaving[o.node] && g.env.Facts.Repairs && len(o.args) > 1 && strings.HasPrefix(o.args[1], "ADDSLOTS") {
		return true // the node has been replaced, and would serve the slots as a separate cluster
	}
	if assigns := slices.Contains(o.args, "SETSLOT") && slices.Contains(o.args, "NODE"); assigns && g.wasForgotten(o.node) {
		return true // it would serve the slot as a separate cluster
	}
	if o.args[0] == "CONFIG" {
		return g.env.Goals.Gone(o.node) // it needs neither a log nor a quorum
	}
	if g.env.Goals.Gone(o.node) || g.env.Goals.LogFailed(o.node) {
		return true
	}
	if o.attempts > 3 && g.env.Facts.PartlyHealed && slices.Contains(g.env.Goals.Goal().Stuck, true) &&
		!slices.Contains(o.args, "FORGET") {
		return true // it may need a shard that waits for a member that will not return
	}
	if tried && o.args[0] == "SET" && g.env.Goals.StuckOpen(slots.Of([]byte(o.args[1]))) {
		return true // the key may be at a target that will not return
	}
	setsSlot := len(o.args) > 2 && o.args[1] == "SETSLOT"
	if g.env.Facts.PartlyHealed && setsSlot && g.lacksAnEnd(o.args[2]) {
		return true
	}
	if g.env.Facts.PartlyHealed && o.movesKeys() && g.lacksAnEnd(o.args[1]) {
		return true
	}
	if o.attempts > 3 && g.env.Facts.PartlyHealed && g.deletesUnhealedSlot(o) {
		return true // it is dropped for as long as the slot's owner runs and is flagged as failed
	}
	if tried && !g.env.Goals.HasQuorum(g.env.Goals.Goal()) {
		return true // nothing can commit any more
	}
	if o.attempts > 3 &&
		slices.ContainsFunc(g.env.Facts.Nodes, func(n *facts.Node) bool { return n != nil && g.env.Goals.LogFailed(n.Index) }) {
		return true // a replacement voter's log has failed, and no other node knows it
	}
	return !slices.Contains(o.args, "FORGET") && slices.ContainsFunc(o.args, func(arg string) bool {
		i := g.env.IndexOf(strings.TrimLeft(arg, "@#"))
		return i >= 0 && (g.env.Goals.Gone(i) || g.env.Goals.LogFailed(i))
	})
}

// deletesUnhealedSlot reports whether a command is DELSLOTS of a slot whose owner keeps its faults.
func (g *Group) deletesUnhealedSlot(o *command) bool {
	slot, deletes := o.deletedSlot()
	state := g.env.Goals.Goal().State
	if !deletes || state == nil {
		return false
	}
	shard, _ := state.Owner(slot)
	owner := g.env.Facts.IndexOf(shard.Primary)
	return owner >= 0 && !g.env.Goals.Healed(owner)
}

// deletedSlot returns the slot of a command that is DELSLOTS of one slot.
func (o *command) deletedSlot() (slots.Slot, bool) {
	if len(o.args) != 3 || !strings.EqualFold(o.args[1], "DELSLOTS") {
		return 0, false
	}
	slot, err := slots.Parse(o.args[2])
	return slot, err == nil
}

// wasForgotten reports whether self-repair has removed a leaving node, which is now alone in a new cluster.
func (g *Group) wasForgotten(index int) bool {
	run := g.env.Facts
	n := run.Nodes[index]
	if !run.Repairs || !run.Leaving[index] || n == nil {
		return false
	}
	reference := run.Reference() // nil while all members are down, if they began empty
	return reference == nil || n.State().Cluster != reference.Cluster
}

// lacksAnEnd reports whether the slot with the given number is open, and its source or its target
// is down for good. A command on it may then wait until its timeout, and MIGRATE fails for ever if
// its keys may have reached the target.
func (g *Group) lacksAnEnd(number string) bool {
	e := g.env.Goals.Goal()
	slot, err := strconv.Atoi(number)
	if err != nil || e.State == nil {
		return false
	}
	open, isOpen := e.State.OpenSlotOf(slots.Slot(slot))
	source, _ := e.State.Shard(open.Source)
	target, _ := e.State.Shard(open.Target)
	return isOpen && !(g.env.Goals.CanServe(e, source) && g.env.Goals.CanServe(e, target))
}

// onCommandSent records the node that a command may remove from the cluster.
func (g *Group) onCommandSent(o *command, words [][]byte) {
	node := -1
	switch strings.ToUpper(string(words[0]) + " " + string(words[min(1, len(words)-1)])) {
	case "CLUSTER RESET":
		node = o.node
	case "CLUSTER FORGET":
		node = slices.IndexFunc(g.env.IDs, func(id wire.NodeID) bool {
			return len(words) > 2 && id.String() == string(words[2])
		})
	}
	if node < 0 {
		return
	}
	for _, other := range g.operators { // only one command may take the mark back
		if other != nil && !other.idle() && other.queue[0].leaver == &g.env.Facts.Leaving[node] {
			other.queue[0].leaver = nil
		}
	}
	if !g.env.Facts.Leaving[node] {
		o.leaver = &g.env.Facts.Leaving[node]
	}
	g.env.Facts.Leaving[node] = true
	g.env.Goals.Invalidate()
}

// mayWipe reports whether the plan wipes a disk, or has an operator do so.
func (g *Group) mayWipe() bool {
	return g.env.Facts.HasFault(sim.FaultWipe) || slices.ContainsFunc(g.env.Facts.Plan.Inputs, func(in sim.Input) bool {
		at := slices.Index(in.Args, aim.Fault)
		return at >= 0 && slices.Contains(in.Args[at:], sim.FaultWipe.String())
	})
}

// resolve replaces an argument such as "@node-1" or "#node-1" with the address or ID.
func (g *Group) resolve(arg string) string {
	if len(arg) < 2 || (arg[0] != '@' && arg[0] != '#') {
		return arg
	}
	i := g.env.IndexOf(arg[1:])
	switch {
	case i < 0:
		return arg
	case arg[0] == '@':
		return g.env.Hosts[i].Address().String()
	}
	return g.env.IDs[i].String()
}
