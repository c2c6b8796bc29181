package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawOperators adds new nodes, and operators that join them to the cluster, bump epochs, reset and
// forget nodes and, in most runs, migrate slots and play episodes.
func (s *builder) drawOperators() {
	source := random.Derive(s.options.Seed, "operators")
	members := len(s.config.Nodes)
	added := source.IntN(4)
	switch {
	case s.removesNodes():
		added = 0
	case s.dense():
		added /= 3
	}
	for range added {
		s.config.Nodes = append(s.config.Nodes, cluster.NodeConfig{
			Empty: true, DiskLatency: source.Duration(50*time.Microsecond, 5*time.Millisecond),
		})
	}
	if source.Chance(300_000) {
		s.config.VoterReplacement = s.scale(source.Duration(2*time.Second, 20*time.Second))
	}
	s.config.Operators = 1 + source.IntN(2)
	// time for the commands that queued up while nodes were down
	s.config.Settle = s.scale(5 * time.Minute)
	from := min(s.scale(time.Second), s.options.Duration/2)
	length := s.options.Duration - from
	for node := members + 1; node <= len(s.config.Nodes); node++ {
		at, receiver, peer := from+source.Duration(0, length/2), node, 1+source.IntN(members)
		if source.Chance(300_000) { // send MEET to the member instead of the new node
			receiver, peer = peer, receiver
		}
		s.command(at, 1, receiver, "CLUSTER", "MEET", fmt.Sprintf("@node-%d", peer), fmt.Sprint(cluster.ClientPort))
		if source.Chance(300_000) {
			s.command(at+source.Duration(0, length/2), 1, node, "CLUSTER", "RESET", "SOFT")
		}
		if source.Chance(300_000) {
			s.command(at+source.Duration(0, length/2), 1, 1+source.IntN(members), "CLUSTER", "FORGET", fmt.Sprintf("#node-%d", node))
		}
	}
	for operator := 1; operator <= s.config.Operators; operator++ {
		for at := from + source.Exponential(5*time.Second); at < s.options.Duration; at += source.Exponential(5 * time.Second) {
			s.command(at, operator, 1+source.IntN(members), "CLUSTER", "BUMPEPOCH")
		}
	}
	if reshards := random.Derive(s.options.Seed, "reshards"); reshards.Chance(850_000) {
		s.drawReshards(reshards, s.scale(6*time.Second))
	}
	if migrations := random.Derive(s.options.Seed, "migrations"); migrations.Chance(800_000) {
		s.drawMigrations(migrations, s.scale(4*time.Second))
	}
	s.drawEpisodes()
}

// newOperator adds an operator and returns its number. Its commands do not queue up behind those of
// the others.
func (s *builder) newOperator() int {
	s.config.Operators++
	return s.config.Operators
}

// failoverCommand draws a manual failover that must lose nothing.
func failoverCommand(source *random.Stream) []string {
	if source.Chance(300_000) {
		return []string{"CLUSTER", "FAILOVER", "FORCE"}
	}
	return []string{"CLUSTER", "FAILOVER"}
}
