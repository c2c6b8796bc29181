package core

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
)

// pairRun is a cluster in which some cases meet a pair of states. Its wall clock stands still, so
// that a command has the same result however long it waits.
type pairRun struct {
	*testRunner
	states []*pairState
	cases  []*pairCase
	// phase says what is going on, for the message of a failure.
	phase string

	// fill has the commands that have written the keys, at the time filledAt.
	fill     [][]string
	filledAt int64

	// calls are the requests of the cases, waiters those of the blocked clients, and watchers the
	// transactions that depend on the keys.
	calls, waiters, watchers []*pairCall
	listeners                []*listener
	lastClient               ClientID
	// byClient has the calls and the waiters.
	byClient map[ClientID]*pairCall

	history pairHistory
	meter   *workMeter
}

// A pairCall is a request on a connection of its own.
type pairCall struct {
	shardClient
	of *pairCase
	// commands are the request. It follows as many others as preamble says.
	commands [][]string
	preamble int
	// wrote is set once the request has changed data.
	wrote bool
}

// runPair sends cases while the states hold, and returns those that are left.
func runPair(t *testing.T, states []*pairState, cases []*pairCase) (left []*pairCase) {
	r := &pairRun{states: states, cases: cases, phase: "the states begin", lastClient: 20, byClient: map[ClientID]*pairCall{}}
	r.testRunner = newTestRunner(pairTest{t, r})
	defer func() {
		if cause := recover(); cause != nil {
			r.t.Fatalf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	r.startCluster()
	r.beginStates()
	for i, call := range r.calls {
		if lacking := r.lackingState(); lacking != "" && i == 0 {
			r.t.Fatalf("%s. If the states cannot hold together, say so in the field excludes.", lacking)
		} else if lacking != "" {
			r.calls, left = r.calls[:i], cases[i:]
			break
		}
		r.phase = call.of.String()
		r.call(call)
		r.checkProhibitions(call)
		r.checkWaiters()
	}
	r.phase = fmt.Sprint("the states end, after ", r.calls[len(r.calls)-1].of)
	r.endStates()
	r.phase = fmt.Sprint("at rest, after ", r.calls[len(r.calls)-1].of)
	r.judge()
	return left
}

// pairTest adds the phase of a run to each failure, and ends the run at the first.
type pairTest struct {
	testing.TB
	run *pairRun
}

func (t pairTest) Errorf(format string, args ...any) { t.Fatalf(format, args...) }

func (t pairTest) Fatal(args ...any) { t.Fatalf("%s", fmt.Sprint(args...)) }

func (t pairTest) Fatalf(format string, args ...any) {
	t.TB.Errorf("%s: %s", t.run.phase, fmt.Sprintf(format, args...))
	if testing.Verbose() && t.run.group != nil {
		for i, h := range t.run.group.nodes {
			t.Logf("n%d: %+v\n%v\n%s", i+1, h.node.store.Status, h.node.store.Replication(), strings.Join(h.logLines, "\n"))
		}
	}
	t.FailNow()
}

// Helper does nothing, because it would take much of the time.
func (pairTest) Helper() {}

func pairOptions() Options {
	options := alwaysSync()
	options.Replication.Frame = 1 << 10 // so that a full sync takes several messages
	options.Settings.Foreign = options.Settings.Foreign.With("enable-debug-command", "yes")
	options.ScriptSlice, options.ScriptPause = 20_000, 50*time.Millisecond
	options.Limits.Unpersisted = 256 << 10
	options.Limits.ReplyBurst = 64 << 10
	return options
}

func (r *pairRun) startCluster() {
	specs := emptyShards(3)
	specs[0].Slots = slots.All()
	specs[0].Slots.Remove(6)
	specs[2].Slots.Add(6)
	r.size, r.busOf = len(specs), localBusOf
	r.group = newGroupOfAge(r.t, specs, pairOptions, time.Second)
	r.group.prompt = true
	r.node().node.options.Observer = &r.history
	r.node().node.updateObserved()
	r.history.run = r
	for _, h := range r.group.nodes {
		r.started = append(r.started, h.node.options)
		h.wallStopped = true
	}
	r.run("n2 CLUSTER REPLICATE n1", succeeds)
	r.group.awaitInSync(2)
}

// node returns n1.
func (r *pairRun) node() *harness { return r.group.nodes[0] }

// The patterns for the results of a state's lines. Those that end it may fail, because a command may
// have ended it.
const (
	succeeds = "not -... && not the state is..."
	mayFail  = "..."
)

// run runs the lines of a state.
func (r *pairRun) run(lines, want string) {
	for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == ';' || r == '\n' }) {
		r.variables["$primary"] = r.state("n1.primary")[0]
		r.variables["$replica"] = map[string]string{"n1": "n2", "n2": "n1"}[r.variables["$primary"]]
		r.runLine(strings.TrimSpace(line), want)
	}
}

func (r *pairRun) beginStates() {
	var keys []string
	for _, c := range r.cases {
		keys = append(keys, c.keyNames()...)
	}
	r.variables["$keys"] = strings.ReplaceAll(strings.Join(keys, " "), slotKey(5), "{5}")
	for _, s := range r.states {
		r.run(s.early, succeeds)
		if s.beginEarly != nil {
			s.beginEarly(r)
		}
	}
	r.writeKeys()
	for _, s := range r.states {
		r.run(s.begin, succeeds)
		r.manual = r.manual || s.undelivered
		if s.beginClients != nil {
			s.beginClients(r)
		}
	}
	for _, c := range r.cases {
		commands := [][]string{c.words}
		for _, s := range r.states {
			if s.nest != nil {
				commands = s.nest(c, commands)
			}
		}
		r.calls = append(r.calls, r.newCall(c, r.states, commands))
	}
	for i, h := range r.group.nodes {
		h.stopped = func(command.StopOptions) { r.stopped[i] = true }
		h.node.expiry.off = true // so that what expires now stays until a command meets it
		h.clock.Wall = r.filledAt + 2*shortTTL
	}
	r.meter = attachMeter(r.node())
	r.node().stepped = r.checkStep
}

// shortTTL is the TTL in milliseconds of what is to expire.
const shortTTL = 10

func (r *pairRun) writeKeys() {
	r.filledAt = r.node().clock.Wall
	r.fill = [][]string{library}
	for _, c := range r.cases {
		for _, key := range c.keys {
			r.fill = append(r.fill, c.fill(key, strconv.FormatInt(r.filledAt+shortTTL, 10))...)
		}
	}
	var input strings.Builder
	for _, words := range r.fill {
		input.WriteString(request("ASKING") + request(words...))
	}
	r.history.events = append(r.history.events, pairEvent{fills: true})
	r.node().send(0, input.String())
	r.settle()
	replies := formatReplies(r.node().take(0))
	if len(replies) != 2*len(r.fill) || slices.ContainsFunc(replies, isError) {
		r.t.Fatalf("writing the keys gives %.300q", replies)
	}
}

func isError(reply string) bool {
	_, err := strconv.Atoi(reply)
	return strings.HasPrefix(reply, "-") && err != nil
}

// newCall returns a request that follows what the given states send ahead.
func (r *pairRun) newCall(c *pairCase, states []*pairState, commands [][]string) *pairCall {
	r.lastClient++
	call := &pairCall{shardClient: shardClient{r.node(), r.lastClient}, of: c}
	for _, s := range slices.Backward(states) { // so that ASKING comes last
		call.commands = append(call.commands, r.commands(s.before)...)
	}
	call.preamble = len(call.commands)
	call.commands = append(call.commands, commands...)
	r.byClient[call.id] = call
	return call
}

// call sends a request. No time passes.
func (r *pairRun) call(call *pairCall) {
	call.h.open(call.id)
	call.h.send(call.id, requests(call.commands))
	r.settleCalls()
}

// settleCalls lets the nodes do all that needs no time, and fails the calls of other servers.
func (r *pairRun) settleCalls() {
	r.settle()
	for _, h := range r.group.nodes {
		for len(h.calls) > 0 { // no other server exists
			h.step(&ServerAnswered{Number: h.takeCall().Number, Failure: RequestUnsent})
			r.settle()
		}
	}
}

func requests(commands [][]string) string {
	var input strings.Builder
	for _, words := range commands {
		input.WriteString(request(words...))
	}
	return input.String()
}

// lackingState describes a state that does not hold, or returns "".
func (r *pairRun) lackingState() string {
	for _, s := range r.states {
		if s.holds == "" {
			continue
		}
		if holds, values := r.holds(r.expand(s.holds)); !holds {
			return fmt.Sprintf("the state %s needs %q, but has %q", s.name, s.holds, values)
		}
	}
	return ""
}

// endStates ends the states, and lets time pass until the cluster is at rest.
func (r *pairRun) endStates() {
	r.manual = false
	for _, s := range slices.Backward(r.states) {
		if strings.Contains(s.end, "$primary") { // the end of the other state may change it
			for range 30 {
				r.passTick()
			}
		}
		r.run(s.end, mayFail)
	}
	for _, h := range r.group.nodes {
		h.node.expiry.off = false
	}
	var unrest string
	for range 400 {
		r.passTick()
		if unrest = r.unrest(); unrest == "" {
			return
		}
	}
	r.t.Fatalf("40 s later, %s", unrest)
}

// passTick lets 100 ms pass, in which all clients read their output.
func (r *pairRun) passTick() {
	r.group.advance(100 * time.Millisecond)
	r.settleCalls()
	h := r.node()
	drains := h.drains
	h.drains = nil
	for _, client := range drains {
		if h.node.clients.Get(client) != nil {
			h.step(&ClientDrained{Client: client})
		}
	}
}

// blockOnOtherTypes blocks a client on each key that is about to get a value which cannot serve it.
func (r *pairRun) blockOnOtherTypes() {
	for _, c := range r.cases {
		for _, key := range c.keys {
			if key.filled && key.kind == "list" {
				r.block(c, r.states[:1], "BZPOPMIN", key.name, "0")
			} else if key.filled {
				r.block(c, r.states[:1], "BLPOP", key.name, "0")
			}
		}
	}
}

// blockOnOwnTypes blocks a client on each key to which a command may add what the client awaits.
func (r *pairRun) blockOnOwnTypes() {
	earlier := r.states[:slices.IndexFunc(r.states, func(s *pairState) bool { return s.beginEarly != nil })]
	for _, c := range r.cases {
		for _, key := range c.keys {
			switch {
			case key.kind == "stream":
				r.block(c, earlier, "XREAD", "BLOCK", "0", "STREAMS", key.name, "1-1")
			case key.filled:
			case key.kind == "zset":
				r.block(c, earlier, "BZPOPMIN", key.name, "0")
			default:
				r.block(c, earlier, "BLPOP", key.name, "0")
			}
		}
	}
}

func (r *pairRun) block(c *pairCase, states []*pairState, words ...string) {
	waiter := r.newCall(c, states, [][]string{words})
	r.waiters = append(r.waiters, waiter)
	r.call(waiter)
}

// watchKeys has a client watch the keys of each case.
func (r *pairRun) watchKeys() {
	for _, c := range r.cases {
		watcher := r.newCall(c, r.states[:1], [][]string{append([]string{"WATCH"}, c.keyNames()...)})
		r.watchers = append(r.watchers, watcher)
		r.call(watcher)
	}
}

// A listener is a client that the node must notify of each change of a key.
type listener struct {
	shardClient
	// keys are those about which it has asked with success.
	keys map[string]bool
}

// listen connects a listener. It sends commands, and then read for each key, unless that is empty.
func listen(commands, read string) func(*pairRun) {
	return func(r *pairRun) {
		l := &listener{r.client(0, fmt.Sprint("listener", len(r.listeners))), map[string]bool{}}
		r.listeners = append(r.listeners, l)
		r.ask(l.shardClient, commands)
		for _, c := range r.cases {
			for _, key := range c.keyNames() {
				if read != "" {
					l.h.send(l.id, request("READONLY")+request("ASKING")+request(read, key))
					r.settle()
				}
				l.keys[key] = read == "" || strings.Contains(l.h.take(l.id), "\r\n:")
			}
		}
	}
}
