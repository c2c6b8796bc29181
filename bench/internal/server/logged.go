package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// StartLoggedShard starts an empty primary and its replica, both with appendonly yes and
// appendfsync everysec.
func (f *Fleet) StartLoggedShard(ctx context.Context, kind string) (*Shard, error) {
	return f.StartSetup(ctx, kind, Setup{Replica: true})
}

// startEmptyShard starts a primary and its replica, and waits until they are idle.
func (f *Fleet) startEmptyShard(ctx context.Context, kind string, settings []string) (*Shard, error) {
	if kind != Ember {
		// By default, Redis waits five seconds for more replicas before a full sync.
		settings = append(settings, "--repl-diskless-sync-delay", "0")
		// With the default limit, the writes during a long full sync would end it, again and again.
		settings = append(settings, "--client-output-buffer-limit", "replica", "0", "0", "0")
	}
	s, err := f.startShard(ctx, kind, Strings(0, 0, 0), settings)
	if err != nil {
		return nil, err
	}
	return s, s.AwaitIdle(ctx)
}

// AwaitIdle waits until the replica is in sync and has every write, and neither node is rewriting
// its log. It then syncs the nodes' files, so that the shard leaves no work that would slow down
// the next measurement. It writes the key "idle".
func (s *Shard) AwaitIdle(ctx context.Context) error {
	c, err := s.Primary.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := s.Primary.await(ctx, "had its replica in sync", loadLimit, func() bool {
		// WAIT covers only the writes up to the connection's own last one.
		_, err := c.call("SET", "idle", "1")
		acks, _ := c.call("WAIT", "1", "1000")
		return err == nil && acks == "1"
	}); err != nil {
		return err
	}
	for _, node := range []*Server{s.Primary, s.Replica} {
		if err := node.awaitIdle(ctx, true); err != nil {
			return err
		}
	}
	return nil
}

// AwaitIdle is Shard.AwaitIdle for a server without a replica.
func (s *Server) AwaitIdle(ctx context.Context) error { return s.awaitIdle(ctx, false) }

func (s *Server) awaitIdle(ctx context.Context, replicated bool) error {
	if err := s.await(ctx, "became idle", loadLimit, func() bool {
		info, err := s.Call(ctx, "INFO", "persistence", "replication")
		lacksReplica := replicated && strings.Contains(info, "ember_in_sync_replicas:0")
		saving := strings.Contains(info, "rdb_bgsave_in_progress:1")
		return err == nil && !isRewriting(info) && !saving && !lacksReplica
	}); err != nil {
		return err
	}
	return filepath.WalkDir(s.command.Dir, syncFile)
}

// isRewriting reports whether INFO persistence shows a running or scheduled rewrite.
func isRewriting(info string) bool {
	return strings.Contains(info, "aof_rewrite_in_progress:1") || strings.Contains(info, "aof_rewrite_scheduled:1")
}

// AwaitInSync waits until either node is the primary, and the other has its latest write and is in
// sync. It writes the key "idle".
func (s *Shard) AwaitInSync(ctx context.Context) error {
	return s.Primary.await(ctx, "was in sync with the other node", loadLimit, func() bool {
		return s.Primary.hasReplicaInSync(ctx) || s.Replica.hasReplicaInSync(ctx)
	})
}

func (s *Server) hasReplicaInSync(ctx context.Context) bool {
	c, err := s.dial(ctx)
	if err != nil {
		return false
	}
	defer c.Close()
	if _, err := c.call("SET", "idle", "1"); err != nil {
		return false
	}
	acks, _ := c.call("WAIT", "1", "100")
	info, err := c.call("INFO", "replication")
	return acks == "1" && err == nil && !strings.Contains(info, "ember_in_sync_replicas:0")
}

// DiskBytes returns the size of the files in the server's directory.
func (s *Server) DiskBytes() (total int64, err error) {
	err = filepath.Walk(s.command.Dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			total += info.Size()
		}
		if errors.Is(err, fs.ErrNotExist) { // the server has deleted it in the meantime
			return nil
		}
		return err
	})
	return total, err
}

// syncFile is an fs.WalkDirFunc. It ignores files that the server has deleted in the meantime.
func syncFile(path string, _ fs.DirEntry, err error) error {
	var file *os.File
	if err == nil {
		file, err = os.Open(path)
	}
	if err == nil {
		err = errors.Join(file.Sync(), file.Close())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
