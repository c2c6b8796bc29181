package core

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// execute runs a line of a data-driven test, and returns its result.
func (r *testRunner) execute(line, want string) string {
	verb, rest, _ := strings.Cut(line, " ")
	if nodeList.MatchString(verb) {
		return r.converse(line, want, r.ask)
	}
	switch verb {
	case "send":
		return r.converse(rest, want, r.send)
	case "reject":
		return r.converse(rest, want, r.reject)
	case "read", "at-once":
		return r.converse(rest, want, r.askAtOnce)
	case "await":
		limit, rest := cutLimit(rest, time.Second)
		return r.converse(rest, want, func(c shardClient, commands string) string { return r.await(c, commands, limit) })
	case "retry":
		return r.converse(rest, want, func(c shardClient, commands string) string { return r.retry(c, commands, want) })
	case "do":
		r.runLines(named(r, "steps", r.shared, rest).lines)
	case "start":
		r.start(strings.Fields(rest))
	case "check":
		if holds, values := r.holds(rest); !holds {
			return fmt.Sprint("the state is ", values)
		}
	case "wait":
		limit, rest := cutLimit(rest, 20*time.Second)
		condition := strings.TrimPrefix(rest, "until ")
		r.tickUntil(limit, r.condition(condition))
		return r.execute("check "+condition, want)
	case "pass":
		length, tick, _ := strings.Cut(rest, " by ")
		r.pass(r.duration(length), r.duration(cmp.Or(tick, "100ms")))
	case "deliver":
		r.deliver(rest)
	case "converge":
		r.group.converge(r.indexes(rest)...)
	case "cut", "heal":
		r.setCut(rest, verb == "cut")
	case "disks":
		r.group.prompt = named(r, "kind of disk", map[string]bool{"prompt": true, "lazy": false}, rest)
	case "connect", "close", "half-close", "relay":
		r.changeConnection(verb, strings.Fields(rest))
	default:
		nodes, argument, _ := strings.Cut(rest, " ")
		for _, i := range r.indexes(nodes) {
			r.affectNode(verb, i, argument)
		}
	}
	return "OK"
}

// cutLimit removes the duration with which a text may begin.
func cutLimit(text string, byDefault time.Duration) (limit time.Duration, rest string) {
	word, rest, _ := strings.Cut(text, " ")
	if limit, err := time.ParseDuration(word); err == nil {
		return limit, rest
	}
	return byDefault, text
}

func (r *testRunner) affectNode(verb string, i int, argument string) {
	h := r.group.nodes[i]
	switch verb {
	case "kill", "crash", "wipe":
		r.restart(verb, i, strings.Fields(argument))
	case "load":
		h.load(r.unloaded[i])
	case "copy":
		r.copies[strings.TrimPrefix(argument, "as ")] = diskCopy{
			records: slices.Clone(h.records), data: slices.Clone(h.data), state: h.node.State(), restore: r.group.backUp(i),
		}
	case "dump":
		r.copies[strings.TrimPrefix(argument, "as ")] = diskCopy{dump: r.group.dump(i, "")}
	case "terminate":
		h.step(&End{HandOver: true})
	case "exit":
		h.step(&Shutdown{})
		r.group.round()
		r.group.mute[i] = true
	case "skew":
		h.clock.Wall += r.duration(argument).Milliseconds()
	case "advance":
		h.advance(r.duration(argument))
	case "stall", "resume", "sync", "fail", "reopen":
		r.affectLog(verb, i, named(r, "log", map[string]LogID{"data-log": DataLog, "node-log": NodeLog}, argument))
	case "free-disk":
		h.step(&DiskMeasured{Free: int64(r.number(argument)), Total: 1 << 30})
	case "end-save":
		h.step(&DiscardedSaved{Failed: named(r, "outcome", map[string]bool{"ok": false, "failed": true}, argument)})
	case "answer":
		call := h.takeCall()
		replies := slices.Repeat([][]byte{[]byte("+OK")}, call.Replies-1)
		h.step(&ServerAnswered{Number: call.Number, Replies: append(replies, []byte(argument))})
	default:
		r.t.Fatalf("unknown verb %q", verb)
	}
}

func (r *testRunner) affectLog(verb string, i int, log LogID) {
	switch h := r.group.nodes[i]; {
	case verb == "fail":
		h.step(&LogFailed{Log: log, Reason: diskFull})
	case verb == "reopen" && log == DataLog:
		h.step(&LogReopened{Log: log, Position: uint64(len(h.data))})
	case verb == "reopen":
		h.step(&LogReopened{Log: log, Position: h.base + uint64(len(h.records))})
	case verb == "sync" && log == DataLog:
		h.persistData()
		r.settle()
	case verb == "sync":
		h.persist()
		r.settle()
	case log == DataLog:
		r.group.stalled[i] = verb == "stall"
	default:
		r.group.stuck[i] = verb == "stall"
	}
}

func (r *testRunner) start(words []string) {
	layout, delivery := words[0], "instant"
	r.size, words = r.number(words[1]), words[2:]
	if i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "delivery=") }); i >= 0 {
		delivery = strings.TrimPrefix(words[i], "delivery=")
		words = slices.Delete(words, i, i+1)
	}
	r.startLayout(layout, func(o Options) Options { return r.options(o, words) })
	if len(r.group.nodes) != r.size {
		r.t.Fatalf("the layout %s does not take this size", layout)
	}
	r.group.latency = named(r, "delivery", map[string]time.Duration{"instant": 0, "1ms": time.Millisecond, "manual": 0}, delivery)
	r.manual = delivery == "manual"
	for i, h := range r.group.nodes {
		r.started = append(r.started, h.node.options)
		h.stopped = func(command.StopOptions) { r.stopped[i] = true }
	}
}

// startLayout starts the nodes. with adds the test's options to those of the layout.
func (r *testRunner) startLayout(layout string, with func(Options) Options) {
	local := func() Options { return with(testOptions()) }
	hosted := func(i int) Options { return with(hostOptions(i)) }
	alone := func(h *harness) {
		r.group = newEmptyGroup(r.t)
		r.group.add(h, localBusOf(0))
	}
	r.busOf = localBusOf
	if slices.Contains([]string{"separate", "joined", "sentinels"}, layout) {
		r.busOf = busOf
	}
	named(r, "layout", map[string]func(){
		"shards":     func() { r.group = newTestGroupOf(r.t, r.size, local) },
		"primary":    func() { r.group = newUnreplicatedGroupOf(r.t, r.size, local) },
		"replicated": func() { r.group = newReplicatedGroup(r.t, local) },
		"separate":   func() { r.group = newSeparateGroup(r.t, r.size, hosted) },
		"joined":     func() { r.group = newJoinedGroup(r.t, r.size, hosted) },
		"sentinels": func() {
			s := newSentinelShardOf(r.t, func(i int) Options { return with(memberOptions(i, 3)) })
			r.group, r.first = s.testGroup, s.primary
		},
		"node":       func() { alone(openHarness(r.t, local())) },
		"empty":      func() { alone(readyHarness(r.t, local(), Recovered{})) },
		"half":       func() { alone(bootTwoNodes(r.t, local())) },
		"standalone": func() { alone(standaloneHarness(r.t, with(standaloneOptions()))) },
	}, layout)()
}

// options applies words such as "log=always". A name that it does not know is that of a setting.
func (r *testRunner) options(o Options, words []string) Options {
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "log":
			if value != "none" {
				o = r.options(o, []string{"appendonly=yes", "appendfsync=" + value})
				o.DataLog = true
			}
		case "share-clocks":
			o.ShareClocks = true
		case "slow-scripts":
			o.ScriptSlice, o.ScriptPause = 1000, time.Second
		case "script-pause":
			o.ScriptPause = r.duration(value)
		case "count-saves":
			o.SaveDiscarded = func() { r.saves++ }
		case "standalone":
			o.Databases = 16
		case "init":
			o.ClusterInit = &ClusterInit{Delay: testInitDelay}
		case "seeds":
			o.SeedPeers = nil
			for _, i := range r.indexes(value) {
				o.SeedPeers = append(o.SeedPeers, r.busOf(i))
			}
		case "zone":
			o.Announce.Zone = value
		case "unknown-address":
			o.Announce.Host = ""
		default:
			own := o.settings()
			if err := own.Set(name, value); err != nil {
				r.t.Fatalf("%s: %v", word, err)
			}
			o.Settings = &own
			o.RequireFullCoverage, o.AllowReadsWhenDown = own.FullCoverage, own.ReadsWhenDown // these override Settings
		}
	}
	return o
}

// diskCopy has a node's two logs and its configuration, or its RDB file.
type diskCopy struct {
	records, data []string
	state         *topology.State
	restore       func()
	dump          string
}

// restart runs the verb kill, crash or wipe.
func (r *testRunner) restart(verb string, i int, words []string) {
	h := r.group.nodes[i]
	data := h.data
	switch verb {
	case "crash":
		h.records = h.records[:h.durable-h.base]
		data = data[:min(uint64(len(data)), h.node.store.Log().LastPersisted())]
	case "wipe":
		h.records, h.base, data = nil, 0, nil
	}
	released, loads := uint64(0), true
	var optionWords []string
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		if len(words) > 1 && slices.Contains([]string{"dump", "restore", "recover"}, name) {
			r.t.Fatalf("%s does not take other words", word)
		}
		switch name {
		case "dump":
			r.group.restartFrom(i, named(r, "copy", r.copies, value).dump)
			return
		case "restore":
			named(r, "copy", r.copies, value).restore()
			return
		case "recover":
			r.group.recoverFrom(i, named(r, "copy", r.copies, value).state)
			return
		case "data-log":
			data = named(r, "copy", r.copies, value).data
		case "node-log":
			h.records = named(r, "copy", r.copies, value).records
		case "lose":
			data = h.data[:len(h.data)-r.number(value)]
		case "trim":
			released = uint64(r.number(value)) + 1
		case "copied":
			h.copied = true
		case "loading":
			loads = false
		case "at":
			h.address = r.busOf(r.index(value))
			own := &r.started[i].Announce
			own.Host, own.ClientPort, own.BusPort = h.address.Addr().String(), clientAddress(h.address).Port(), h.address.Port()
		default:
			optionWords = append(optionWords, word)
		}
	}
	options := r.options(r.started[i], optionWords)
	r.unloaded[i] = slices.Clone(data)
	if h = r.group.restartWith(i, options); loads && options.DataLog {
		h.loadFrom(r.unloaded[i], released)
		r.settle()
	}
}

// setCut begins or ends the loss of a kind of message, or of all messages of some nodes.
func (r *testRunner) setCut(what string, cut bool) {
	switch what {
	case "configurations":
		r.group.uninformed = cut
	case "replication":
		r.group.unreplicated = cut
	default:
		nodes, when, _ := strings.Cut(what, " ")
		for _, i := range r.indexes(nodes) {
			r.setNodeCut(i, when, cut)
		}
	}
}

func (r *testRunner) setNodeCut(i int, when string, cut bool) {
	switch g := r.group; {
	case !cut:
		g.unmute(i)
	case when == "":
		g.mute[i] = true
	case when == "until failed":
		g.fail(i)
	default:
		holds := r.condition(strings.TrimPrefix(when, "once "))
		g.heard = func(int, int, []byte) { g.mute[i] = holds() }
		g.stepUntil(when, holds)
		g.heard, g.mute[i] = nil, true
	}
}

func (r *testRunner) deliver(how string) {
	limit, how := cutLimit(how, 0)
	switch word, rest, _ := strings.Cut(how, " "); word {
	case "":
		r.group.deliverAll()
	case "from":
		r.group.deliver(r.index(rest))
	case "until":
		began := r.group.nodes[0].clock.Now
		r.group.stepUntil(rest, r.condition(rest))
		if took := r.group.nodes[0].clock.Now - began; took > limit {
			r.t.Fatalf("%v have passed, and the limit is %v", took, limit)
		}
	case "once":
		r.group.round()
	default:
		r.t.Fatalf("unknown kind of delivery %q", how)
	}
}

func (r *testRunner) settle() {
	if !r.manual {
		r.group.settle()
	}
}

func (r *testRunner) pass(length, tick time.Duration) {
	if r.manual {
		for _, h := range r.group.nodes {
			h.advance(length)
		}
		return
	}
	for ; length > 0; length -= tick {
		r.group.advance(min(tick, length))
	}
}

// tickUntil lets time pass until done returns true or the limit is reached.
func (r *testRunner) tickUntil(limit time.Duration, done func() bool) {
	tick := cmp.Or(r.group.latency, 10*time.Millisecond)
	if r.manual {
		tick = time.Millisecond
	}
	for ; limit > 0 && !done(); limit -= tick {
		r.pass(tick, tick)
		if r.manual {
			r.syncLogs()
		}
	}
}

func (r *testRunner) syncLogs() {
	for _, h := range r.group.nodes {
		h.persist()
		if h.node.DataLog().IsOpen() && !h.node.store.Status.LogFailed {
			h.persistData()
		}
	}
}

// nodeList matches "n1", "n1,n3" and "all", with or without the name of a connection.
var nodeList = regexp.MustCompile(`^(all|n\d+(,n\d+)*)(:\S+)?$`)

// index returns the index of a node. One beyond the last node stands for an unused address.
func (r *testRunner) index(name string) int {
	i := r.number(strings.TrimPrefix(name, "n")) - 1
	if i < r.size {
		return (i + r.first) % r.size
	}
	return i
}

func (r *testRunner) indexes(list string) (indexes []int) {
	if list == "all" {
		for i := range r.size {
			indexes = append(indexes, i)
		}
		return indexes
	}
	for name := range strings.SplitSeq(list, ",") {
		indexes = append(indexes, r.index(name))
	}
	return indexes
}

func (r *testRunner) id(name string) wire.NodeID { return r.group.nodes[r.index(name)].node.ID() }
