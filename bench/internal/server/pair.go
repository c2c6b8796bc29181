package server

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
)

// Pair is a two-node cluster for migrating slots. The first node initially owns all of them.
type Pair struct {
	Nodes [2]*Server
	ids   [2]string
	// shard, if not nil, is that of the first node. Its replica must also learn of a migration.
	shard *Shard
}

// StartPair starts and fills a two-node cluster without persistence.
func (f *Fleet) StartPair(ctx context.Context, kind string, filling Filling) (*Pair, error) {
	settings := []string{"--appendonly", "no"}
	if kind != Ember {
		// or a node that gives up its last slot becomes a replica
		settings = append(settings, "--cluster-allow-replica-migration", "no")
	}
	first, err := f.Start(ctx, kind, settings...)
	if err != nil {
		return nil, err
	}
	if err := first.Fill(ctx, filling); err != nil {
		return nil, err
	}
	second, err := f.launch(ctx, kind, settings)
	if err != nil {
		return nil, err
	}
	p := &Pair{Nodes: [2]*Server{first, second}}
	if err := p.meet(ctx); err != nil {
		return nil, second.Explain(err)
	}
	return p, nil
}

// meet joins the two nodes into one cluster.
func (p *Pair) meet(ctx context.Context) error {
	c, err := p.Nodes[1].awaitListening(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.call("CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(p.Nodes[0].Port)); err != nil {
		return err
	}
	for i, s := range p.Nodes {
		if p.ids[i], err = s.Call(ctx, "CLUSTER", "MYID"); err != nil {
			return err
		}
		if err := s.await(ctx, "knew the other node", startLimit, func() bool {
			info, err := s.Call(ctx, "CLUSTER", "INFO")
			return err == nil && strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_known_nodes:2") && p.agree(ctx)
		}); err != nil {
			return err
		}
	}
	return nil
}

// agree reports whether all nodes have the same slot map, which redis-cli requires.
func (p *Pair) agree(ctx context.Context) bool {
	servers := p.Nodes[:]
	if p.shard != nil {
		servers = append(servers, p.shard.Primary, p.shard.Replica)
	}
	slotMaps := map[string]bool{}
	for _, s := range servers {
		nodes, err := s.Call(ctx, "CLUSTER", "NODES")
		if err != nil || strings.Contains(nodes, "handshake") {
			return false
		}
		slotMaps[slotsOf(nodes, p.ids[0])+","+slotsOf(nodes, p.ids[1])] = true
	}
	return len(slotMaps) == 1
}

// slotsOf returns the slots that CLUSTER NODES has for a node.
func slotsOf(nodes, id string) string {
	for line := range strings.Lines(nodes) {
		if fields := strings.Fields(line); len(fields) >= 8 && fields[0] == id {
			return strings.Join(fields[8:], " ")
		}
	}
	return ""
}

// MoveByKeys migrates a node's first count slots to the other node with redis-cli, one slot at a
// time. It returns how long that took.
func (p *Pair) MoveByKeys(ctx context.Context, from, count int) (time.Duration, error) {
	began := time.Now()
	output, err := exec.CommandContext(ctx, "redis-cli", "--cluster", "reshard", address(p.Nodes[from].Port), "--cluster-from", p.ids[from],
		"--cluster-to", p.ids[1-from], "--cluster-slots", strconv.Itoa(count), "--cluster-pipeline", "10000", "--cluster-yes").CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("redis-cli --cluster reshard: %w\n%s", err, output[max(len(output)-1000, 0):])
	}
	err = p.Nodes[from].await(ctx, "agreed on the slots' owners", startLimit, func() bool { return p.agree(ctx) })
	return time.Since(began), err
}

// MoveAtomically migrates a range of slots to the other node with CLUSTER MIGRATESLOTS. It returns
// the time since the node accepted the command, because a node briefly refuses to migrate slots
// that it has just received.
func (p *Pair) MoveAtomically(ctx context.Context, from, first, last int) (time.Duration, error) {
	s := p.Nodes[from]
	var began time.Time
	var failure error
	err := s.await(ctx, "began to move the slots", startLimit, func() bool {
		began = time.Now()
		_, failure = s.Call(ctx, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", strconv.Itoa(first), strconv.Itoa(last), "NODE", p.ids[1-from])
		return failure == nil || !strings.Contains(failure.Error(), "already migrating")
	})
	if err := errors.Join(failure, err); err != nil {
		return 0, err
	}
	const pollInterval = 20 * time.Millisecond // a node migrates more slowly while it has commands
	err = s.await(ctx, "moved the slots", loadLimit, func() bool {
		<-time.After(pollInterval)
		var nodes string
		nodes, failure = s.Call(ctx, "CLUSTER", "NODES")
		return failure != nil || covers(slotsOf(nodes, p.ids[1-from]), first, last) && p.agree(ctx)
	})
	return time.Since(began), errors.Join(failure, err)
}

// Freezes returns, for each outgoing migration since the given time, how many whole milliseconds it
// blocked commands. The server must be an embernode.
func (s *Server) Freezes(ctx context.Context, since time.Time) (freezes []float64, err error) {
	c, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	moves, err := c.Call("CLUSTER", "MIGRATION", "STATUS", "ALL")
	for _, move := range moves.Array {
		fields := map[string]resp.Value{}
		for pair := range slices.Chunk(move.Array, 2) {
			fields[string(pair[0].Str)] = pair[1]
		}
		if string(fields["operation"].Str) == "migrate" && fields["create_time"].Int >= since.UnixMilli() {
			freezes = append(freezes, float64(fields["write_pause_ms"].Int))
		}
	}
	return freezes, err
}

// covers reports whether one of the ranges contains all slots from first to last.
func covers(ranges string, first, last int) bool {
	for word := range strings.FieldsSeq(ranges) {
		var low, high int
		if n, _ := fmt.Sscanf(word, "%d-%d", &low, &high); n == 1 {
			high = low
		}
		if low <= first && last <= high {
			return true
		}
	}
	return false
}

// Stop stops both nodes.
func (p *Pair) Stop() { StopAll(p.Nodes[:]) }
