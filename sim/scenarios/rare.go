package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Some states of a node last a millisecond, or arise only with a rare setting: a proposal with an
// unknown outcome, a suspended script, a full sync, a transfer in several parts, a gap in the data
// log. The draws in this file make each of them last for much of some dense runs, so that the other
// draws meet it.

// drawRareStates draws those states for a dense run.
func (s *builder) drawRareStates() {
	if !s.dense() || s.focus == onQuiet {
		return
	}
	config, w := &s.config, &s.workload
	// draw calls do in a share of the runs, which is higher under the given focuses.
	draw := func(name string, share, focusedShare int, focused bool, do func(source *random.Stream)) {
		if source := random.Derive(s.options.Seed, "rare/"+name); source.Chance(max(share, onlyIf(focused, focusedShare))) {
			do(source)
		}
	}
	draw("unknown outcomes", 250_000, 350_000, s.focus == onKeyByKey, func(source *random.Stream) {
		s.activate(points.HastyProposal, source.Between(100_000, 500_000))
		s.activate(points.LostProposal, source.Between(20_000, 250_000))
	})
	draw("late frames", 300_000, 500_000, s.focus == onRestarts, func(source *random.Stream) { config.LateFrames = 10_000 + source.IntN(200_000) })
	draw("lost pages", 100_000, 500_000, s.focus == onReplication || s.focus == onDataLog, func(source *random.Stream) {
		config.LostPages = 100_000 + source.IntN(400_000)
		s.shrinkThresholds(source)
	})
	draw("long scripts", 120_000, 300_000, s.focus == onDataLog, func(source *random.Stream) {
		config.Scripts, config.ScriptPause = 500_000+source.IntN(400_000), source.Duration(5*time.Millisecond, 40*time.Millisecond)
		config.RecordBytes = oneOf(source, config.RecordBytes, 50, 100)
	})
	draw("entries in parts", 30_000, 200_000, s.focus == onDataLog, func(source *random.Stream) {
		config.RecordBytes, w.Largest, w.Weights[cluster.FamilyLarge] = 16+source.IntN(16), 2<<10+1, 30
	})
	draw("slow rewrites", 100_000, 400_000, s.focus == onDataLog, func(source *random.Stream) {
		s.activate(points.SlowRewrite, source.Between(300_000, random.Million))
	})
	draw("slow transfers", 0, 350_000, s.focus.migrates(), func(source *random.Stream) {
		s.activate(points.SmallPage, random.Million)
		s.shrinkThresholds(source)
		config.LostFrames = max(config.LostFrames, source.IntN(15_000))
		s.drawHotInputs(source, 120, func(key string, i int) []string {
			return []string{"SET", fmt.Sprint("s", key, i%20), "v", "PX", fmt.Sprint(20 + source.IntN(400))}
		})
	})
	draw("vanishing keys", 0, 600_000, s.focus == onKeyByKey, s.drawVanishingKeys)
	draw("little memory", 0, 150_000+onlyIf(s.focus == onAtomic, 200_000), s.focus.migrates() && !w.Cache, func(source *random.Stream) {
		config.MaxMemory, config.Eviction = source.Between(300, 2_500), oneOf(source, "noeviction", "noeviction", "allkeys-random")
	})
	draw("flushes", 0, 150_000, s.focus.migrates(), func(source *random.Stream) {
		s.drawHotInputs(source, 25, func(key string, _ int) []string { return []string{"flush", oneOf(source, key+"a", "s0", "n0")} })
	})
	draw("expiry in handovers", 0, 200_000, s.focus.migrates(), s.drawSteadyExpiry)
}

// activate activates a buggify point on all nodes for the whole run.
func (s *builder) activate(point points.Point, share int64) {
	s.fault(sim.Fault{Kind: sim.FaultPoint, Hosts: s.config.NodeNames(), Point: point.String(), Amount: share, For: s.options.Duration})
}

// drawHotInputs adds inputs at random times. They get the hash tag of the slot that migrates most.
func (s *builder) drawHotInputs(source *random.Stream, count int, args func(tag string, i int) []string) {
	for i := range count {
		s.plan.Inputs = append(s.plan.Inputs,
			sim.Input{At: source.Duration(0, s.options.Duration), Host: oneOf(source, s.config.ClientNames()...), Args: args("{t0}", i)})
	}
}

// drawSteadyExpiry makes a key of the slot that migrates most expire every few milliseconds, so
// that some do while they are handed over.
func (s *builder) drawSteadyExpiry(source *random.Stream) {
	s.config.ExpiryInterval = 10 * time.Millisecond
	s.drawHotInputs(source, 20, func(tag string, i int) []string {
		args := []string{"MULTI"}
		for key := range 10 {
			args = append(args, ";", "SET", fmt.Sprintf("%sbrief%d.%d", tag, i%4, key), "v", "PX", fmt.Sprint(1+source.IntN(600)))
		}
		return append(args, ";", "EXEC")
	})
}

// drawVanishingKeys makes keys of the slot that migrates most disappear without a DEL.
func (s *builder) drawVanishingKeys(source *random.Stream) {
	for i := range 40 {
		key := func(suffix string) string { return fmt.Sprintf("{t0}%d:%s", i%8, suffix) }
		pair := oneOf(source,
			[2][]string{{"RPUSH", key("list"), "v"}, {"LPOP", key("list")}},
			[2][]string{{"RPUSH", key("list"), "v"}, {"LTRIM", key("list"), "1", "0"}},
			[2][]string{{"SADD", key("set"), "v"}, {"SREM", key("set"), "v"}},
			[2][]string{{"HSET", key("hash"), "f", "v"}, {"HDEL", key("hash"), "f"}},
			[2][]string{{"ZADD", key("zset"), "1", "v"}, {"ZREMRANGEBYRANK", key("zset"), "0", "-1"}})
		client, at := oneOf(source, s.config.ClientNames()...), source.Duration(0, s.options.Duration*3/4)
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: client, Args: pair[0]},
			sim.Input{At: at + source.Duration(0, s.options.Duration/8), Host: client, Args: pair[1]})
	}
}

// drawAimedCommands draws commands that reach a node a few milliseconds after it hits a mark. Each
// changes what the work that has just begun relies on.
func (s *builder) drawAimedCommands() {
	source := random.Derive(s.options.Seed, "aimed commands")
	if !s.dense() || !source.Chance(500_000) {
		return
	}
	commands := [][]string{{"BGREWRITEAOF"}, {"CLUSTER", "CANCELSLOTMIGRATIONS"}}
	if keepsLog(s.config.AppendFsync) {
		commands = append(commands, []string{"CONFIG", "SET", "appendonly", "no"}, []string{"CONFIG", "SET", "appendonly", "no"},
			[]string{"CONFIG", "SET", "appendfsync", cluster.FsyncNever}, []string{"CONFIG", "SET", "appendfsync", cluster.FsyncAlways})
	}
	if s.replicated() {
		commands = append(commands, []string{"CLUSTER", "FAILOVER"}, []string{"CLUSTER", "FAILOVER", "FORCE"})
	}
	if _, shared := s.workload.Slots(); s.focus == onKeyByKey {
		stable := []string{"CLUSTER", "SETSLOT", fmt.Sprint(shared[0]), "STABLE"}
		commands = append(commands, stable, stable, stable)
	}
	operator := s.newOperator()
	for range 2 + source.IntN(10) {
		mark, at := oneOf(source, s.focus.marks()...), source.Duration(0, s.options.Duration*3/4)
		delay, words := source.Exponential(2*time.Millisecond).Round(time.Millisecond/10), oneOf(source, commands...)
		node := oneOf(source, "node-marked", "node-marked", "partner-marked")
		if words[len(words)-1] == "FAILOVER" || words[len(words)-1] == "FORCE" {
			node = "replica-marked"
		}
		s.commandTo(at, operator, "after", append([]string{mark.String(), delay.String(), node}, words...)...)
		// on again, at whichever node it was
		if words[len(words)-1] == "no" && words[2] == "appendonly" {
			at += source.Duration(0, 500*time.Millisecond)
			for _, name := range s.config.NodeNames() {
				s.commandTo(at, operator, name, "CONFIG", "SET", "appendonly", "yes")
			}
		}
	}
}
