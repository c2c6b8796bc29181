package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawStandalone puts some of the runs that migrate no slots into standalone mode, with a primary
// and two or three replicas.
func (s *builder) drawStandalone() {
	source := random.Derive(s.options.Seed, "standalone")
	if s.focus == unfocused || s.focus.migrates() || !s.replicated() || !source.Chance(350_000) {
		return
	}
	s.config.Databases = oneOf(source, 6, 16)
	if s.options.Nodes == 0 {
		s.config.Nodes = s.config.Nodes[:oneOf(source, 3, 3, 4)]
	}
	for i := 1; i < len(s.config.Nodes); i++ {
		s.config.Nodes[i].Share, s.config.Nodes[i].Follows = 0, 1
	}
}

// adaptToStandalone removes what standalone mode lacks from the clients and operators that were
// drawn, and adds the commands on databases and on keys of any slot.
func (s *builder) adaptToStandalone() {
	if s.config.Databases == 0 {
		return
	}
	config, w, source := &s.config, &s.workload, random.Derive(s.options.Seed, "databases")
	config.HoldUpgrade, config.InheritedMigration, config.InheritedOpenSlot = 0, 0, 0
	config.QueryBuffer, config.Upgrade.QueryBuffer = 0, 0 // the transactions on databases are long
	ports := random.Derive(s.options.Seed, "primary port")
	for i := range config.Clients {
		config.Clients[i].Style, config.Clients[i].PrimaryPort = cluster.StyleGoRedis, ports.Chance(500_000)
	}
	w.Extras.Databases, w.Weights[cluster.FamilyPurge] = 3+source.IntN(20), 0
	w.Strings = max(w.Strings, 2)
	w.Weights[cluster.FamilyCrossSlot] += source.IntN(10)
	w.Weights[cluster.FamilySeveralSlots] += source.IntN(10)
	s.plan.Inputs = slices.DeleteFunc(s.plan.Inputs, func(in sim.Input) bool {
		return slices.ContainsFunc(in.Args, func(word string) bool {
			return slices.Contains([]string{"SETSLOT", "ADDSLOTS", "DELSLOTS", "MIGRATESLOTS", "CANCELSLOTMIGRATIONS", "MOVEKEYS"}, word)
		})
	})
	// With so few nodes, a wipe after a removal could take the majority of the voters.
	if at := slices.IndexFunc(s.plan.Inputs, func(in sim.Input) bool { return slices.Contains(in.Args, "wipe") }); at >= 0 {
		wiper := s.plan.Inputs[at].Host
		s.plan.Inputs = slices.DeleteFunc(s.plan.Inputs, func(in sim.Input) bool {
			return in.Host != wiper && (slices.Contains(in.Args, "RESET") || slices.Contains(in.Args, "FORGET"))
		})
	}
	if !s.removesNodes() && s.options.Nodes == 0 && source.Chance(300_000) { // it becomes a replica
		config.Nodes = append(config.Nodes, cluster.NodeConfig{Empty: true, DiskLatency: time.Millisecond})
		s.command(source.Duration(0, s.options.Duration/2), s.newOperator(), len(config.Nodes), "CLUSTER", "MEET", "@node-1", fmt.Sprint(cluster.ClientPort))
	}
	s.drawMovesDuringRewrites()
	s.drawSwitchovers()
	s.drawGrants()
}

// drawGrants makes clients change one user through the primary port, often at the same time.
func (s *builder) drawGrants() {
	source := random.Derive(s.options.Seed, "grants")
	if !source.Chance(500_000) {
		return
	}
	var at time.Duration
	for i := range 30 {
		if i%2 == 0 {
			at = source.Duration(0, s.options.Duration)
		}
		client := fmt.Sprint("client-", 1+source.IntN(len(s.config.Clients)))
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: client, Args: []string{"grant", fmt.Sprint("k", i)}})
	}
}

// drawSwitchovers makes replicas take over again and again. The old primary then still runs, so its
// clients move to the new one in whatever state they are.
func (s *builder) drawSwitchovers() {
	source := random.Derive(s.options.Seed, "switchovers")
	if s.config.Operators == 0 || !source.Chance(500_000) {
		return
	}
	operator := s.newOperator()
	for at := source.Duration(0, time.Second); at < s.options.Duration; at += source.Duration(200*time.Millisecond, time.Second) {
		s.commandTo(at, operator, "replica-1", "CLUSTER", "FAILOVER")
	}
}

// drawMovesDuringRewrites makes keys change their databases between the pages of a rewrite. Other
// inputs are too far apart for that.
func (s *builder) drawMovesDuringRewrites() {
	source := random.Derive(s.options.Seed, "moves during rewrites")
	if s.config.Operators == 0 || !keepsLog(s.config.AppendFsync) || !source.Chance(500_000) {
		return
	}
	s.shrinkThresholds(source)
	s.config.RecordBytes = min(s.config.RecordBytes, 200) // also the size of a page
	operator := s.newOperator()
	// It begins early, while a rewrite soon passes database 0.
	at := source.Duration(0, s.options.Duration/20)
	for i := range 100 {
		args := []string{"databases"}
		for range 3 {
			args = append(args, drawMove(source)...)
		}
		client := fmt.Sprint("client-", 1+i%len(s.config.Clients))
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: client, Args: args})
		if i%3 == 0 {
			s.command(at, operator, 1+source.IntN(len(s.config.Nodes)), "BGREWRITEAOF")
		}
		at += source.Duration(0, 6*time.Millisecond)
	}
}

// drawMove draws a SELECT and a write for the input "databases", usually a MOVE or COPY.
func drawMove(source *random.Stream) []string {
	key, from := oneOf(source, "s0", "s1", "{t0}:list"), 1+source.IntN(3)
	to := 1 + (from+source.IntN(2))%3
	write := fmt.Sprintf("SET,%s,%0200d", key, source.IntN(random.Million)) // it fills a small page
	if key == "{t0}:list" {
		write = fmt.Sprintf("RPUSH,%s,%d", key, source.IntN(random.Million))
	}
	move, duplicate := fmt.Sprintf("MOVE,%s,%d", key, to), fmt.Sprintf("COPY,%s,%[1]s,DB,%d,REPLACE", key, to)
	change := oneOf(source, write, write, write, move, move, move, move, duplicate, duplicate, "FLUSHDB")
	return []string{fmt.Sprint("SELECT,", from), change}
}
