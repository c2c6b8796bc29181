package server

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
)

// StartSoakShard is like StartLoggedShard. Embernodes also have a cluster secret, and the cluster
// has a third node without slots, which makes a majority for a failover.
func (f *Fleet) StartSoakShard(ctx context.Context, kind string) (s *Shard, err error) {
	settings := []string{"--cluster-allow-replica-migration", "no"} // or a node without slots becomes a replica
	if kind == Ember {
		settings = []string{"--cluster-secret", rand.Text() + rand.Text()}
	}
	settings = append(settings, Setup{Replica: true}.persistence(kind)...)
	if s, err = f.startEmptyShard(ctx, kind, settings); err != nil {
		return nil, err
	}
	s.isLarge = true
	third, err := s.join(ctx, -1)
	if err != nil {
		return nil, err
	}
	s.voters = append(s.voters, third)
	return s, third.await(ctx, "became a voter", startLimit, func() bool {
		state, _ := third.Call(ctx, "CLUSTER", "INFO")
		info, _ := third.Call(ctx, "INFO", "cluster")
		return strings.Contains(state, "cluster_state:ok") && (kind != Ember || strings.Contains(info, "cluster_voters:3"))
	})
}

// Rewrite makes both nodes rewrite their logs at once, and waits until they have.
func (s *Shard) Rewrite(ctx context.Context) error {
	nodes := []*Server{s.Primary, s.Replica}
	for _, node := range nodes {
		if _, err := node.Call(ctx, "BGREWRITEAOF"); err != nil && !strings.Contains(err.Error(), "in progress") {
			return err
		}
	}
	for _, node := range nodes {
		if err := node.await(ctx, "rewrote its log", loadLimit, func() bool {
			<-time.After(100 * time.Millisecond) // so that the polls are no load
			info, err := node.Call(ctx, "INFO", "persistence")
			return err == nil && !isRewriting(info)
		}); err != nil {
			return err
		}
	}
	return nil
}

// MigrateDuringBackup migrates the first count slots to the third node of StartSoakShard while it
// reads a snapshot from the primary. It then migrates them back.
func (s *Shard) MigrateDuringBackup(ctx context.Context, count int) error {
	backup := make(chan error, 1)
	go func() { backup <- s.currentPrimary(ctx).readSnapshot(ctx) }()
	err := s.migrate(ctx, 0, count)
	if err := errors.Join(err, <-backup); err != nil {
		return err
	}
	return s.migrate(ctx, 1, count)
}

// currentPrimary returns the node that has the role now.
func (s *Shard) currentPrimary(ctx context.Context) *Server {
	if info, _ := s.Replica.Call(ctx, "INFO", "replication"); strings.Contains(info, "role:master") {
		return s.Replica
	}
	return s.Primary
}

// migrate moves the first count slots from the shard (0) or from the third node (1) to the other,
// by the server's fastest method.
func (s *Shard) migrate(ctx context.Context, from, count int) (err error) {
	p := &Pair{Nodes: [2]*Server{s.currentPrimary(ctx), s.voters[0]}, shard: s}
	for i, node := range p.Nodes {
		if p.ids[i], err = node.Call(ctx, "CLUSTER", "MYID"); err != nil {
			return err
		}
	}
	if s.Primary.Kind == Ember {
		_, err = p.MoveAtomically(ctx, from, 0, count-1)
	} else {
		_, err = p.MoveByKeys(ctx, from, count)
	}
	return err
}

// readSnapshot reads an RDB file as redis-cli --rdb does, and discards it. A real backup would go
// to another machine's disk.
func (s *Server) readSnapshot(ctx context.Context) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	if _, err := c.call("REPLCONF", "capa", "eof", "rdb-only", "1"); err != nil {
		return err
	}
	if _, err := c.Conn.Write(resp.AppendCommand(nil, []byte("SYNC"))); err != nil {
		return err
	}
	reader, header := bufio.NewReaderSize(c.Conn, 1<<20), ""
	for header == "" && err == nil { // Redis sends empty lines until it begins
		header, err = reader.ReadString('\n')
		header = strings.TrimSpace(header)
	}
	delimiter, found := strings.CutPrefix(header, "$EOF:")
	if !found {
		return errors.Join(fmt.Errorf("SYNC returned %q", header), err)
	}
	for {
		if _, err := reader.Peek(len(delimiter) + 1); err != nil {
			return fmt.Errorf("the snapshot is incomplete: %w", err)
		}
		_, _ = reader.Discard(reader.Buffered() - len(delimiter)) // keeps the end of what has arrived
		if end, _ := reader.Peek(len(delimiter)); string(end) == delimiter {
			return nil
		}
	}
}
