package server

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Shard is a cluster in which one node has the keys, and another one copies them.
type Shard struct {
	Primary, Replica *Server
	fleet            *Fleet
	// voters are nodes that have a slot each, and none of the keys: Redis's replicas ask primaries whether they may take another one's place.
	voters []*Server
}

// StartShard starts a primary with keys, and a replica. Neither keeps anything on disk.
func (f *Fleet) StartShard(ctx context.Context, kind string, filling Filling) (*Shard, error) {
	primary, err := f.Start(ctx, kind)
	if err != nil {
		return nil, err
	}
	if err := primary.Fill(ctx, filling); err != nil {
		return nil, err
	}
	s := &Shard{Primary: primary, fleet: f}
	if err := s.Enlist(ctx); err != nil {
		return nil, err
	}
	_, err = s.Copy(ctx)
	return s, err
}

// StartElectorate starts a shard without keys in a cluster that can replace its primary.
func (f *Fleet) StartElectorate(ctx context.Context, kind string) (*Shard, error) {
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
	if err := s.Enlist(ctx); err != nil {
		return nil, err
	}
	if _, err := s.Copy(ctx); err != nil {
		return nil, err
	}
	return s, primary.await(ctx, "could be replaced", startLimit, func() bool {
		return !slices.ContainsFunc(append(s.voters, s.Primary, s.Replica), func(n *Server) bool { return !n.outlivesOthers(ctx) })
	})
}

// outlivesOthers reports whether the node knows all of a cluster that can replace a primary.
func (s *Server) outlivesOthers(ctx context.Context) bool {
	state, err := s.Call(ctx, "CLUSTER", "INFO")
	if err != nil || !strings.Contains(state, "cluster_state:ok") || !strings.Contains(state, "cluster_size:3") {
		return false
	}
	info, err := s.Call(ctx, "INFO", "everything")
	// Embers decide by nodes that they choose a while after a cluster was made. A replica counts itself.
	return err == nil && !strings.Contains(info, "cluster_voters:1\r\n") && !strings.Contains(info, "ember_in_sync_replicas:0")
}

const allSlots = 16384

// join starts a node and makes it a member of the cluster. It takes a slot along, unless that is negative.
func (s *Shard) join(ctx context.Context, slot int) (*Server, error) {
	joiner, err := s.fleet.launch(ctx, s.Primary.Kind, nil)
	if err != nil {
		return nil, err
	}
	c, err := joiner.listened(ctx)
	if err != nil {
		return nil, joiner.Explain(err)
	}
	defer c.close()
	if slot >= 0 {
		if _, err := c.call("CLUSTER", "ADDSLOTS", strconv.Itoa(slot)); err != nil {
			return nil, err
		}
	}
	id, err := c.call("CLUSTER", "MYID")
	if err != nil {
		return nil, err
	}
	if _, err := c.call("CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(s.Primary.Port)); err != nil {
		return nil, err
	}
	return joiner, joiner.await(ctx, "was a member", startLimit, func() bool {
		nodes, err := s.Primary.Call(ctx, "CLUSTER", "NODES")
		return err == nil && strings.Contains(nodes, id) && !strings.Contains(nodes, "handshake")
	})
}

// Enlist puts a node that has nothing yet in the place of the replica.
func (s *Shard) Enlist(ctx context.Context) (err error) {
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

// Copy makes the enlisted node a replica, and returns how long it took until it had all keys.
func (s *Shard) Copy(ctx context.Context) (time.Duration, error) {
	id, err := s.Primary.Call(ctx, "CLUSTER", "MYID")
	if err != nil {
		return 0, err
	}
	keys, err := s.Primary.Call(ctx, "DBSIZE")
	if err != nil {
		return 0, err
	}
	var began time.Time
	var refusal error
	if err := s.Replica.await(ctx, "became a replica", startLimit, func() bool {
		began = time.Now()
		_, refusal = s.Replica.Call(ctx, "CLUSTER", "REPLICATE", id)
		return refusal == nil
	}); err != nil {
		return 0, errors.Join(err, refusal)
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

// SetNodeTimeout gives all nodes another cluster-node-timeout.
func (s *Shard) SetNodeTimeout(ctx context.Context, timeout time.Duration) error {
	for _, node := range append(s.voters, s.Primary, s.Replica) {
		if _, err := node.Call(ctx, "CONFIG", "SET", "cluster-node-timeout", strconv.FormatInt(timeout.Milliseconds(), 10)); err != nil {
			return err
		}
	}
	return nil
}

// Replace kills the primary, and returns how long it took until its replica took a write.
func (s *Shard) Replace(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	s.Primary.kill()
	var last error
	if err := s.Replica.await(ctx, "took its primary's place", loadLimit, func() bool {
		_, last = s.Replica.Call(ctx, "SET", "key:000000000000", "x")
		return last == nil
	}); err != nil {
		return 0, errors.Join(err, last)
	}
	return time.Since(began), nil
}

// Stop stops all nodes.
func (s *Shard) Stop() { StopAll(append(s.voters, s.Primary, s.Replica)) }
