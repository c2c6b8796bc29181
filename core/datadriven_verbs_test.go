package core

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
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
		r.network.mustAgree(r.indexes(rest)...)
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
	h := r.nodes()[i]
	switch verb {
	case "crash":
		r.crash(i, strings.Fields(argument))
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
	switch h := r.nodes()[i]; {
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
	case r.network != nil:
		r.network.slow[i] = verb == "stall"
	case verb == "stall":
		r.group.stuck = h
	default:
		r.group.stuck = nil
	}
}

func (r *testRunner) start(words []string) {
	layout, size := words[0], r.number(words[1])
	options := func() Options { return r.options(testOptions(), words[2:]) }
	alone := func(h *harness) { r.group, r.alone = &testGroup{t: r.t, nodes: []*harness{h}}, true }
	named(r, "layout", map[string]func(){
		"shards":     func() { r.group = newTestGroupOf(r.t, size, options) },
		"primary":    func() { r.group = newUnreplicatedGroupOf(r.t, size, options) },
		"replicated": func() { r.group = newReplicatedGroup(r.t, options) },
		"separate":   func() { r.network = newNetwork(r.t, size) },
		"joined":     func() { r.network = foundedNetwork(r.t, size) },
		"sentinels": func() {
			s := newSentinelShard(r.t)
			r.network, r.first = s.network, s.primary
		},
		"node": func() {
			if options().DataLog {
				alone(dataHarnessOf(r.t, options()))
			} else {
				alone(openHarness(r.t, options()))
			}
		},
		"empty": func() {
			alone(newHarness(r.t, options()))
			r.nodes()[0].persist()
		},
		"half":       func() { alone(bootTwoNodes(r.t, options())) },
		"standalone": func() { alone(standaloneHarness(r.t, r.options(standaloneOptions(), words[2:]))) },
	}, layout)()
	if ignored := r.network != nil && len(words) > 2; ignored || len(r.nodes()) != size {
		r.t.Fatalf("the layout %s does not take this size or these options", layout)
	}
	if r.network != nil {
		r.network.slow, r.network.moved = map[int]bool{}, map[int]int{}
	} else {
		r.group.stalled = map[int]bool{}
	}
	for i, h := range r.nodes() {
		h.stopped = func(command.StopOptions) { r.stopped[i] = true }
	}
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
		case "same-system":
			o.System = 1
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
			for _, i := range r.indexes(value) {
				o.SeedPeers = append(o.SeedPeers, busOf(i))
			}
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

func (r *testRunner) crash(i int, words []string) {
	if r.network != nil {
		r.crashInNetwork(i, words)
		return
	}
	h := r.nodes()[i]
	data, released, loads := h.data, uint64(0), h.node.options.DataLog
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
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
			data = data[:len(data)-r.number(value)]
		case "power-loss":
			data = data[:h.node.store.Log().LastPersisted()]
		case "trim":
			released = uint64(r.number(value)) + 1
		case "loading":
			loads = false
		default:
			r.t.Fatalf("unknown kind of crash %q", word)
		}
	}
	r.unloaded[i] = slices.Clone(data)
	if h = r.group.restart(i); loads {
		h.loadFrom(r.unloaded[i], released)
		r.settle()
	}
}

func (r *testRunner) crashInNetwork(i int, words []string) {
	restart, place := r.network.restartWith, i
	var options []string
	for _, word := range words {
		if address, moves := strings.CutPrefix(word, "at="); moves {
			place = r.index(address)
		} else if word == "wiped" {
			restart = r.network.replace
		} else {
			options = append(options, word)
		}
	}
	r.network.moved[i] = place
	restart(i, r.options(networkOptions(place), options))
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
	case when == "" && r.network != nil:
		r.network.cut[i] = cut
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
		r.group.settle()
	case "from":
		r.group.deliver(r.index(rest))
	case "until":
		began := r.nodes()[0].clock.Now
		r.group.stepUntil(rest, r.condition(rest))
		if took := r.nodes()[0].clock.Now - began; took > limit {
			r.t.Fatalf("%v have passed, and the limit is %v", took, limit)
		}
	case "once":
		r.group.round()
	default:
		r.t.Fatalf("unknown kind of delivery %q", how)
	}
}

func (r *testRunner) settle() {
	if r.group != nil && !r.alone {
		r.group.settle()
	}
}

func (r *testRunner) pass(length, tick time.Duration) {
	switch {
	case r.network != nil:
		r.network.run(length)
	case r.alone:
		r.nodes()[0].advance(length)
	default:
		for ; length > 0; length -= tick {
			r.group.advance(min(tick, length))
		}
	}
}

// tickUntil lets time pass until done returns true or the limit is reached.
func (r *testRunner) tickUntil(limit time.Duration, done func() bool) {
	tick := 10 * time.Millisecond
	if r.network != nil || r.alone {
		tick = time.Millisecond
	}
	for ; limit > 0 && !done(); limit -= tick {
		r.pass(tick, tick)
		if h := r.nodes()[0]; r.alone {
			h.persist()
			if h.node.DataLog().IsOpen() && !h.node.store.Status.LogFailed {
				h.persistData()
			}
		}
	}
}

func (r *testRunner) nodes() []*harness {
	if r.network != nil {
		return r.network.nodes
	}
	return r.group.nodes
}

// nodeList matches "n1", "n1,n3" and "all", with or without the name of a connection.
var nodeList = regexp.MustCompile(`^(all|n\d+(,n\d+)*)(:\S+)?$`)

// index returns the index of a node. One beyond the last node stands for an unused address.
func (r *testRunner) index(name string) int {
	i := r.number(strings.TrimPrefix(name, "n")) - 1
	if i < len(r.nodes()) {
		return (i + r.first) % len(r.nodes())
	}
	return i
}

func (r *testRunner) indexes(list string) (indexes []int) {
	if list == "all" {
		for i := range r.nodes() {
			indexes = append(indexes, i)
		}
		return indexes
	}
	for name := range strings.SplitSeq(list, ",") {
		indexes = append(indexes, r.index(name))
	}
	return indexes
}

func (r *testRunner) id(name string) wire.NodeID { return r.nodes()[r.index(name)].node.ID() }
