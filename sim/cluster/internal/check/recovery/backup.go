package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a snapshot for a backup names only slots that its node served when it began, and has
// exactly the keys that they had then. Package replies treats it as a read of all keys, and so
// checks the lease and that the writes in it are committed.

// snapshotSource is a node's state when it began a snapshot.
type snapshotSource struct {
	facts.Snapshot
	// parts has the slots that the node may name, for each word with which it may describe them.
	parts map[string]slots.Set
	// databases has the slot of each database. It is nil in cluster mode.
	databases []slots.Slot
}

func watchBackups(cluster *monitor.Cluster) {
	// sources has the state at each connection's last command, which is SYNC.
	sources := map[*facts.Connection]*snapshotSource{}
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		m.Executed.Subscribe(func(e *facts.Execution) {
			if conn := e.Connection; conn != nil && conn.ForBackup {
				sources[conn] = sourceOf(m)
			}
		})
	})
	cluster.Ended.Subscribe(func(end *facts.End) {
		for _, backup := range end.Backups {
			source := sources[backup.Log]
			if err := source.check(backup); err != nil {
				cluster.Failf("snapshot", "%s from %s: %v", backup.Description, source.By.Name, err)
			}
		}
	})
}

// sourceOf returns the state in which a node executes a command.
func sourceOf(node *monitor.Monitor) *snapshotSource {
	s := &snapshotSource{parts: map[string]slots.Set{}, databases: databaseSlots(node.Node)}
	s.Snapshot = facts.Snapshot{By: node.Node, Before: node.Ledger.Len(), Wall: node.Wall()}
	state := node.State()
	own, _ := state.ShardOf(node.ID())
	if own.Primary != node.ID() || !node.BootRegistered() || node.Joining() || node.Loading() {
		return s
	}
	whole := state.SlotsOf(own.ID)
	for _, m := range state.Migrations() {
		if first, _ := m.Slots.Next(0); node.MayHaveLeft(first, true) {
			whole = whole.Subtract(m.Slots)
		}
	}
	for _, open := range state.OpenSlots() {
		whole.Remove(open.Slot)
		part := fmt.Sprintf("migrating@%d", open.Version)
		if open.Target == own.ID && !node.ReturnsKeys(open.Slot) {
			part = fmt.Sprintf("importing@%d", open.Version)
		} else if open.Source != own.ID || node.Doubts(open.Slot) {
			continue
		}
		set := s.parts[part]
		set.Add(open.Slot)
		s.parts[part] = set
	}
	s.parts["whole"] = whole
	return s
}

func (s *snapshotSource) check(backup *facts.Backup) error {
	words := append(strings.SplitN(backup.Header, " ", 4), "", "", "")
	named, err := slots.ParseSet(words[3])
	if err != nil || named.Empty() {
		return fmt.Errorf("the header is malformed: %v", backup.Header)
	}
	if extra := named.Subtract(s.parts[words[2]]); !extra.Empty() {
		return fmt.Errorf("it names slots %v as %s, which the node did not serve as such", extra, words[2])
	}
	if !backup.Complete {
		return nil
	}
	got, _, err := readDump(backup.File, 0, s.databases)
	if err != nil {
		return err
	}
	return compareSnapshot(got, s.By.Ledger.At(s.Before), &named, s.Wall)
}

// compareSnapshot compares the keys of a file with those that its node had in some slots.
func compareSnapshot(got, had model.Contents, named *slots.Set, wall int64) error {
	for _, key := range slices.Sorted(maps.Keys(had)) {
		value := had[key]
		if !named.Contains(slots.Of([]byte(key))) || model.Expired(value.Deadline(), wall) {
			continue
		}
		// The file omits fields that had expired.
		partial := value.AnyExpired(wall)
		switch saved := got[key]; {
		case saved == nil:
			return fmt.Errorf("the file lacks %q", key)
		case saved.ExpireAt != value.ExpireAt || (!partial && saved.Text(0) != value.Text(0)):
			return fmt.Errorf("%q is %.200q until %d in the file, but was %.200q until %d",
				key, saved.Text(0), saved.ExpireAt, value.Text(0), value.ExpireAt)
		}
		delete(got, key)
	}
	if len(got) > 0 {
		return fmt.Errorf("the file has %q, which those slots did not have", slices.Sorted(maps.Keys(got)))
	}
	return nil
}
