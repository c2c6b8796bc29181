package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// This file carries out the clusterRule: it makes a node the member of a Redis Cluster that its
// nodes.conf describes. The dumpRecord has the stage, so that a crash can strike anywhere:
//
//	stage     the logs                                  the keys are in
//	founding  are incomplete, and are written again     Redis's files
//	waiting   belong to the cluster of that nodes.conf  Redis's files, which each boot loads again
//	done      are those of any node                     the data log
//
// A node waits until all primaries have started with the same layout (core/membership/founders.go).
// Until then it changes none of Redis's files, so the operator can start Redis again.
//
// Redis's files may be a copy from before an earlier take-over, which derived the same IDs. So each
// take-over begins with a boot number of its own, as high as that of a restored backup. The node
// then serves nothing before the voters have registered it, does not count as the member that was
// in sync, and does not vote on the strength of an empty raft log.

// takeOverRecord is the part of the dumpRecord that is about nodes.conf.
type takeOverRecord struct {
	Stage takeOverStage `json:"stage"`
	// Cluster is the file's bootstrap.Layout.Fingerprint.
	Cluster string `json:"cluster,omitempty"`
	// Boot is the last boot that has waited. A later one was of a release that ignores this record,
	// and may have served.
	Boot uint64 `json:"boot,omitempty"`
	// Founded is the boot number after which this take-over has begun.
	Founded uint64 `json:"founded,omitempty"`
	// Dump identifies the dump of that boot. An earlier take-over may have saved it, under the same
	// cluster ID but with positions and slot epochs that mean nothing now.
	Dump dumpID `json:"dump,omitempty"`
}

type takeOverStage string

const (
	takeOverFounding takeOverStage = "founding"
	takeOverWaiting  takeOverStage = "waiting"
	takeOverDone     takeOverStage = "done"
)

// takeOver is a boot's knowledge of nodes.conf. Once the node runs, it belongs to the loop.
type takeOver struct {
	// layout is nil unless the file exists, is valid and has slots. err says why it is invalid.
	layout *bootstrap.Layout
	err    error
	// applies is set if the node has come from the file, or is about to.
	applies bool
	// waits is set until the node may serve.
	waits bool
	// agrees has the nodes of the layout that have sent a datagram, and whether the last one came
	// from this node's cluster.
	agrees map[wire.NodeID]bool
	// obstacle is what the node has last found to keep it waiting, or "".
	obstacle string
}

// readLayout reads nodes.conf, unless the node is in standalone mode.
func (s *Server) readLayout() {
	if s.config.Standalone {
		return
	}
	t, path := &s.takeOver, s.config.NodesFile
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.Mode().IsRegular()) {
		return
	}
	text, err := os.ReadFile(path)
	if err == nil {
		t.layout, err = bootstrap.ParseLayout(string(text))
	}
	if !errors.Is(err, bootstrap.ErrNoSlots) {
		t.err = err
	}
}

// openMembership applies the clusterRule, and opens the node log.
func (s *Server) openMembership(logs storage.Directory, usedBefore bool) (nodeWAL *wal.Log, recovered core.Recovered, err error) {
	if s.dumps, err = readDumpRecord(logs, s.config.Dir); err != nil {
		return nil, recovered, err
	}
	s.readLayout()
	for { // startOver may lead to useLayout, and that leads to useNodeLog
		nodeWAL, recovered = nil, core.Recovered{}
		if record := s.dumps.TakeOver; record == nil || record.Stage != takeOverFounding {
			if nodeWAL, recovered, err = s.openNodeLog(logs, usedBefore); err != nil {
				return nil, recovered, err
			}
		}
		facts := s.findClusterFacts(recovered)
		if facts.action() == useNodeLog {
			break
		}
		if nodeWAL != nil {
			_ = nodeWAL.Close() // nothing was appended
		}
		if err := s.changeMembership(logs, facts); err != nil {
			return nil, recovered, err
		}
		usedBefore = false
	}
	if err := s.resumeTakeOver(recovered); err != nil {
		_ = nodeWAL.Close() // nothing was appended
		return nil, recovered, wal.DescribeError(s.config.Dir, err)
	}
	if err := s.linkSharedDump(); err != nil {
		_ = nodeWAL.Close()
		return nil, recovered, err
	}
	return nodeWAL, recovered, nil
}

// changeMembership carries out any action but useNodeLog. The node log is closed.
func (s *Server) changeMembership(logs storage.Directory, facts clusterFacts) error {
	switch facts.action() {
	case useLayout:
		return s.beginTakeOver(logs)
	case startOver:
		if err := s.abandonTakeOver(logs); err != nil {
			return wal.DescribeError(s.config.Dir, err)
		}
		return nil
	}
	return s.layoutRefusal(facts)
}

func (s *Server) findClusterFacts(recovered core.Recovered) clusterFacts {
	t, record := &s.takeOver, s.dumps.TakeOver
	f := clusterFacts{
		hasNodeLog: recovered.Position > 0, hasLayout: t.layout != nil || t.err != nil,
		mayTakeOver: s.config.MayTakeOverCluster() && !s.hasFounderFile,
	}
	if record == nil {
		return f
	}
	f.sameLayout = t.layout != nil && t.layout.Fingerprint.String() == record.Cluster
	f.waits = record.waits(recovered)
	f.tookOver = !f.waits
	if f.waits && f.sameLayout && f.hasNodeLog {
		f.sameLayout = lastRecord(recovered).Node == t.layout.Self // the file may now be that of another member
	}
	return f
}

// waits reports whether the node has certainly never served.
func (r *takeOverRecord) waits(recovered core.Recovered) bool {
	last := lastRecord(recovered).Boot
	hasSkipped := last >= r.Boot+wal.BootSkip/4 // the waiting boot itself has logged that number
	return r.Stage != takeOverDone && (last <= r.Boot || hasSkipped)
}

// movingLogs says how to make a node a new one without touching the files of Redis.
const movingLogs = "move data-0*, data.end, ember-0*, ember.end and " + wal.DumpRecord + " out of the directory"

func (s *Server) layoutRefusal(f clusterFacts) error {
	path := s.config.NodesFile
	if f.hasNodeLog {
		return fmt.Errorf("%s has changed since this node took over from it. If Redis has run since, %s on every node. "+
			"To go on with this node's own configuration instead, move %s away", path, movingLogs, path)
	}
	return fmt.Errorf("a node has taken over from %s here, but its logs are gone. If Redis has run since, %s on every node. "+
		"To start a new node that you add to the cluster, empty the directory", path, movingLogs)
}

// beginTakeOver gives a directory without a node log the one that nodes.conf leads to.
func (s *Server) beginTakeOver(logs storage.Directory) error {
	layout, path := s.takeOver.layout, s.config.NodesFile
	if err := s.takeOver.err; err != nil {
		return fmt.Errorf("cannot take over from %s: %w. Nothing was changed", path, err)
	}
	if size, _ := storage.LogSize(logs, wal.DataLogName); size > 0 && wal.HasKeys(logs) { // planStart reports an error
		return fmt.Errorf("cannot take over from %s, because there is a data log with keys but no node log: "+
			"move either that file, or data-0* and data.end, out of the directory", path)
	}
	if err := s.checkNotTakenOver(); err != nil {
		return err
	}
	if err := s.writeFoundingLog(logs); err != nil {
		return wal.DescribeError(s.config.Dir, err)
	}
	s.log.Info("taking over from a Redis Cluster", "file", path, "nodes", len(layout.Peers)+1,
		"replica", layout.IsReplica(), "slots", layout.Slots().Len(), "cluster", layout.State.Cluster)
	return nil
}

func (s *Server) writeFoundingLog(logs storage.Directory) error {
	layout := s.takeOver.layout
	if err := s.recordTakeOver(&takeOverRecord{Stage: takeOverFounding}); err != nil {
		return err
	}
	if err := os.Remove(s.redis.marker()); err != nil && !errors.Is(err, fs.ErrNotExist) { // an earlier node has left it
		return err
	}
	boot := wal.BootSkip + uint64(time.Now().Unix())%foundingBoots
	if err := bootstrap.WriteLog(logs, s.config.Dir, core.FoundingLog(layout.Self, boot, layout.State)); err != nil {
		return err
	}
	return s.recordTakeOver(&takeOverRecord{Stage: takeOverWaiting, Cluster: layout.Fingerprint.String(), Boot: boot, Founded: boot})
}

// foundingBoots is half of the boot numbers that fit into an incarnation. A take-over whose number
// is lower than an earlier one's is treated like an older copy of a directory.
const foundingBoots = 1 << 30

// abandonTakeOver sets the logs aside, so that the node is a new one.
func (s *Server) abandonTakeOver(logs storage.Directory) error {
	s.log.Warn("starting over as a new node, because this one has never served: its old logs can be removed",
		"files", wal.SetAsidePrefix+"*")
	if err := s.recordTakeOver(&takeOverRecord{Stage: takeOverFounding}); err != nil {
		return err
	}
	if err := wal.SetAside(logs); err != nil {
		return err
	}
	return s.recordTakeOver(nil)
}

func (s *Server) recordTakeOver(record *takeOverRecord) error {
	s.dumps.TakeOver = record
	return s.dumps.write()
}

// resumeTakeOver records that this boot waits too, if the last one did.
func (s *Server) resumeTakeOver(recovered core.Recovered) error {
	t, record := &s.takeOver, s.dumps.TakeOver
	if record == nil {
		return nil
	}
	if recovered.Position == 0 { // another node has taken over here
		return s.recordTakeOver(nil)
	}
	t.applies, t.waits = true, record.waits(recovered)
	if !t.waits {
		return nil
	}
	t.agrees = map[wire.NodeID]bool{}
	record.Boot = lastRecord(recovered).Boot + 1
	record.Dump, _ = identifyDump(s.dumpToLoad()) // loading reports an unreadable file
	return s.dumps.write()
}

// advanceTakeOver implements loop.beforeEffects while the node waits. The step that makes the node
// ready may already acknowledge a write, so its effects must follow the record.
func (s *Server) advanceTakeOver(event core.Event) (proceed bool) {
	l := s.loop
	if datagram, ok := event.(*core.Datagram); ok {
		s.takeOver.recordSender(datagram.Bytes, l.node.State())
	}
	if err := s.checkSoleFounder(); err != nil {
		l.fatal, l.stopping = cmp.Or(l.fatal, err), true
		return false
	}
	if !l.node.Ready() {
		return true
	}
	if l.fatal != nil {
		return false
	}
	if err := s.finishTakeOver(); err != nil {
		l.fatal = fmt.Errorf("cannot finish taking over from %s: %w", s.config.NodesFile, wal.DescribeError(s.config.Dir, err))
		l.stopping = true
		return false
	}
	l.beforeEffects = nil
	return true
}

// checkSoleFounder returns an error if the node is the only voter of the first configuration, and
// has learned of an earlier take-over. It has then committed a second history of the cluster, which
// raft cannot reconcile with the first.
func (s *Server) checkSoleFounder() error {
	node := s.loop.node
	known, _ := node.State().Node(node.ID())
	isOwnBoot := known.Boot >= s.dumps.TakeOver.Founded && known.Boot <= node.Boot()
	if known.Boot == 0 || isOwnBoot || !slices.Equal(s.takeOver.layout.State.Voters(), []wire.NodeID{node.ID()}) {
		return nil
	}
	return fmt.Errorf("%s is from before the switch from Redis, and the other nodes have newer keys. Empty the directory, "+
		"and add this node as a replica. If the others do not serve without this node's vote, first run embernode recover on them. "+
		"To go back to these keys instead, put back the volumes of all nodes", s.config.Dir)
}

func (s *Server) finishTakeOver() error {
	if err := s.retireReplicaDump(); err != nil {
		return err
	}
	s.dumps.TakeOver.Stage = takeOverDone
	if err := s.dumps.write(); err != nil {
		return err
	}
	s.takeOver.waits = false
	return nil
}

// retireReplicaDump renames the dump that a new replica has not loaded. A later boot would take it
// for the shard's keys, or advise the operator to load it.
func (s *Server) retireReplicaDump() error {
	p := &s.plan
	if p.action != syncFromPrimary || p.dump == "" || s.redis.inUse(p.dump) {
		return nil
	}
	kept := p.dump + redisInfix + timeInName()
	switch err := os.Rename(p.dump, kept); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	s.log.Info("renamed the dump, because this replica gets its keys from its primary", "file", kept)
	return s.directory.Sync()
}

// hasOtherSlotsThanLayout reports whether Redis would give this node's shard other slots than it
// has now. Redis then hides or deletes the keys of the dump that are in no slot of its own. Without
// a leader, the node cannot tell whether the end of its raft log is committed, so both cases count.
func (s *Server) hasOtherSlotsThanLayout() bool {
	node := s.loop.node
	differs := func(state *topology.State) bool {
		own, _ := state.ShardOf(node.ID())
		return state.SlotsOf(own.ID) != s.takeOver.layout.Slots()
	}
	return s.keepsWayBackToCluster() && (differs(node.State()) || differs(loggedState(node)))
}

// noClusterHint returns the advice for a node that is alone and has no slots. The usual advice
// would give one node the slots of all shards of a Redis Cluster.
func (s *Server) noClusterHint() string {
	t, usual := &s.takeOver, s.options.NoClusterHint
	if usual == "" || t.applies || t.layout == nil || len(t.layout.Peers) == 0 {
		return usual
	}
	return "this directory belongs to a Redis Cluster. To take over from it, " + movingLogs +
		" on every node, and start them under the name redis-server with cluster-enabled yes"
}

// localAddress returns the address that routes to the replicas of a sole primary, which would
// otherwise wait for one of them to report it. It is "" for any other node.
func (t *takeOver) localAddress() string {
	if !t.layout.IsSolePrimary() {
		return ""
	}
	return config.LocalAddress(t.peers())
}

// peers returns the addresses that nodes.conf has for the other nodes.
func (t *takeOver) peers() (peers []config.SeedPeer) {
	for _, id := range slices.SortedFunc(maps.Keys(t.layout.Peers), wire.NodeID.Compare) {
		for _, host := range t.layout.Peers[id].Hosts {
			peers = append(peers, config.SeedPeer{Host: host, BusPort: t.layout.Peers[id].BusPort})
		}
	}
	return peers
}
