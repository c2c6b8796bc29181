package server

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Shard is a cluster in which one primary holds all keys and has one replica.
type Shard struct {
	Primary, Replica *Server
	fleet            *Fleet
	settings         []string // of every node
	// voters are extra primaries with one slot each and no keys, because a Redis replica needs the
	// votes of other primaries to fail over.
	voters []*Server
	// isLarge makes Stop remove the nodes' directories, because the next shard needs the space.
	isLarge bool
}

// StartShard starts and fills a primary, and adds a replica. Neither has persistence.
func (f *Fleet) StartShard(ctx context.Context, kind string, filling Filling) (*Shard, error) {
	return f.startShard(ctx, kind, filling, nil)
}

func (f *Fleet) startShard(ctx context.Context, kind string, filling Filling, settings []string) (*Shard, error) {
	primary, err := f.Start(ctx, kind, settings...)
	if err != nil {
		return nil, err
	}
	if err := primary.Fill(ctx, filling); err != nil {
		return nil, err
	}
	s := &Shard{Primary: primary, fleet: f, settings: settings}
	if err := s.ResetReplica(ctx); err != nil {
		return nil, err
	}
	_, err = s.FullSync(ctx)
	return s, err
}

// StartFailoverShard starts an empty shard in a cluster that is ready to fail it over.
func (f *Fleet) StartFailoverShard(ctx context.Context, kind string) (*Shard, error) {
	primary, err := f.Start(ctx, kind)
	if err != nil {
		return nil, err
	}
	s := &Shard{Primary: primary, fleet: f}
	for slot := allSlots - 2; slot < allSlots; slot++ {
		if _, err := primary.Call(ctx, "CLUSTER", "DELSLOTS", strconv.Itoa(slot)); err != nil {
			return nil, err
		}
		voter, err := s.join(ctx, slot)
		if err != nil {
			return nil, err
		}
		s.voters = append(s.voters, voter)
	}
	if err := s.ResetReplica(ctx); err != nil {
		return nil, err
	}
	if _, err := s.FullSync(ctx); err != nil {
		return nil, err
	}
	return s, primary.await(ctx, "became ready for failover", startLimit, func() bool {
		return !slices.ContainsFunc(append(s.voters, s.Primary, s.Replica), func(n *Server) bool { return !n.readyForFailover(ctx) })
	})
}

// readyForFailover reports whether the node sees a complete cluster that can fail over.
func (s *Server) readyForFailover(ctx context.Context) bool {
	state, err := s.Call(ctx, "CLUSTER", "INFO")
	if err != nil || !strings.Contains(state, "cluster_state:ok") || !strings.Contains(state, "cluster_size:3") {
		return false
	}
	info, err := s.Call(ctx, "INFO", "everything")
	// Ember chooses its voters some time after the cluster forms. A replica counts itself as in
	// sync.
	return err == nil && !strings.Contains(info, "cluster_voters:1\r\n") && !strings.Contains(info, "ember_in_sync_replicas:0")
}

const allSlots = 16384

// join starts a node and adds it to the cluster. The node claims slot, unless that is negative.
func (s *Shard) join(ctx context.Context, slot int) (*Server, error) {
	joiner, err := s.fleet.launch(ctx, s.Primary.Kind, s.settings)
	if err != nil {
		return nil, err
	}
	c, err := joiner.awaitListening(ctx)
	if err != nil {
		return nil, joiner.Explain(err)
	}
	defer c.Close()
	if slot >= 0 {
		if _, err := c.call("CLUSTER", "ADDSLOTS", strconv.Itoa(slot)); err != nil {
			return nil, err
		}
	}
	id, err := c.call("CLUSTER", "MYID")
	if err != nil {
		return nil, err
	}
	if _, err := c.call("CLUSTER", "MEET", s.Primary.host, strconv.Itoa(s.Primary.Port)); err != nil {
		return nil, err
	}
	return joiner, joiner.await(ctx, "joined the cluster", startLimit, func() bool {
		nodes, err := s.Primary.Call(ctx, "CLUSTER", "NODES")
		return err == nil && strings.Contains(nodes, id) && !strings.Contains(nodes, "handshake")
	})
}

// ResetReplica replaces the replica, if any, with an empty node that is not yet replicating.
func (s *Shard) ResetReplica(ctx context.Context) (err error) {
	if s.Replica != nil {
		id, err := s.Replica.Call(ctx, "CLUSTER", "MYID")
		if err != nil {
			return err
		}
		s.Replica.Stop()
		if _, err := s.Primary.Call(ctx, "CLUSTER", "FORGET", id); err != nil {
			return err
		}
	}
	s.Replica, err = s.join(ctx, -1)
	return err
}

// FullSync makes the node from ResetReplica a replica, and returns the time until it had all keys.
func (s *Shard) FullSync(ctx context.Context) (time.Duration, error) {
	id, err := s.Primary.Call(ctx, "CLUSTER", "MYID")
	if err != nil {
		return 0, err
	}
	keys, err := s.Primary.Call(ctx, "DBSIZE")
	if err != nil {
		return 0, err
	}
	var began time.Time
	var lastErr error
	if err := s.Replica.await(ctx, "became a replica", startLimit, func() bool {
		began = time.Now()
		_, lastErr = s.Replica.Call(ctx, "CLUSTER", "REPLICATE", id)
		return lastErr == nil
	}); err != nil {
		return 0, errors.Join(err, lastErr)
	}
	err = s.Replica.await(ctx, "had all keys", loadLimit, func() bool {
		info, err := s.Replica.Call(ctx, "INFO", "replication")
		if err != nil || !strings.Contains(info, "master_link_status:up") || !strings.Contains(info, "master_sync_in_progress:0") {
			return false
		}
		has, err := s.Replica.Call(ctx, "DBSIZE")
		return err == nil && has == keys
	})
	return time.Since(began), err
}

// SetNodeTimeout sets cluster-node-timeout on all nodes.
func (s *Shard) SetNodeTimeout(ctx context.Context, timeout time.Duration) error {
	for _, node := range append(s.voters, s.Primary, s.Replica) {
		if _, err := node.Call(ctx, "CONFIG", "SET", "cluster-node-timeout", strconv.FormatInt(timeout.Milliseconds(), 10)); err != nil {
			return err
		}
	}
	return nil
}

// Failover kills the primary and returns the time until its replica accepted a write.
func (s *Shard) Failover(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	s.Primary.kill()
	var last error
	if err := s.Replica.await(ctx, "replaced its primary", loadLimit, func() bool {
		_, last = s.Replica.Call(ctx, "SET", "key:000000000000", "x")
		return last == nil
	}); err != nil {
		return 0, errors.Join(err, last)
	}
	return time.Since(began), nil
}

// Stop stops all nodes.
func (s *Shard) Stop() {
	nodes := append(s.voters, s.Primary, s.Replica)
	StopAll(nodes)
	for _, node := range nodes {
		if s.isLarge {
			_ = os.RemoveAll(node.command.Dir) // the owner of the fleet's directory removes the rest
		}
	}
}
