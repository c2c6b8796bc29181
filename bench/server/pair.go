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

// Pair is a cluster of two nodes, between which slots move. Its first node begins with all of them.
type Pair struct {
	Nodes [2]*Server
	ids   [2]string
}

// StartPair starts a cluster of two nodes of a kind that keep nothing on disk, and fills it.
func (f *Fleet) StartPair(ctx context.Context, kind string, filling Filling) (*Pair, error) {
	settings := []string{"--appendonly", "no"}
	if kind != Ember {
		settings = append(settings, "--cluster-allow-replica-migration", "no") // else a node that gives its last slot becomes a replica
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

// meet makes one cluster of the two nodes.
func (p *Pair) meet(ctx context.Context) error {
	c, err := p.Nodes[1].listened(ctx)
	if err != nil {
		return err
	}
	defer c.close()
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

// agree reports whether both nodes say the same of the slots, which redis-cli asks for.
func (p *Pair) agree(ctx context.Context) bool {
	var owned [2]string
	for i, s := range p.Nodes {
		nodes, err := s.Call(ctx, "CLUSTER", "NODES")
		if err != nil || strings.Contains(nodes, "handshake") {
			return false
		}
		owned[i] = slotsOf(nodes, p.ids[0]) + "," + slotsOf(nodes, p.ids[1])
	}
	return owned[0] == owned[1]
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

// MoveByKeys has redis-cli move the first slots of a node to the other one, all keys of a slot at a time. It returns how long that took.
func (p *Pair) MoveByKeys(ctx context.Context, from, count int) (time.Duration, error) {
	began := time.Now()
	output, err := exec.CommandContext(ctx, "redis-cli", "--cluster", "reshard", address(p.Nodes[from].Port), "--cluster-from", p.ids[from],
		"--cluster-to", p.ids[1-from], "--cluster-slots", strconv.Itoa(count), "--cluster-pipeline", "10000", "--cluster-yes").CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("redis-cli --cluster reshard: %w\n%s", err, output[max(len(output)-1000, 0):])
	}
	err = p.Nodes[from].await(ctx, "knew whose the slots are", startLimit, func() bool { return p.agree(ctx) })
	return time.Since(began), err
}

// MoveAtOnce has embers move a range of slots from a node to the other one with all keys at once. It returns how long that took, from when they took the
// command: slots that have just come cannot leave at once.
func (p *Pair) MoveAtOnce(ctx context.Context, from, first, last int) (time.Duration, error) {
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
	const lookPause = 20 * time.Millisecond // while a node has commands, it copies less
	err = s.await(ctx, "moved the slots", loadLimit, func() bool {
		<-time.After(lookPause)
		var nodes string
		nodes, failure = s.Call(ctx, "CLUSTER", "NODES")
		return failure != nil || covers(slotsOf(nodes, p.ids[1-from]), first, last) && p.agree(ctx)
	})
	return time.Since(began), errors.Join(failure, err)
}

// Freezes returns for how many whole milliseconds commands on the slots had to wait, of each move from an ember that has begun since some time.
func (s *Server) Freezes(ctx context.Context, since time.Time) (freezes []float64, err error) {
	c, err := dial(ctx, s.Port)
	if err != nil {
		return nil, err
	}
	defer c.close()
	c.add("CLUSTER", "MIGRATION", "STATUS", "ALL")
	if err := c.flush(); err != nil {
		return nil, err
	}
	moves, err := c.receiveValue()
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

// covers reports whether one of some ranges has all slots of another one.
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
