package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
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
	Dump DumpID `json:"dump,omitempty"`
}

type takeOverStage string

const (
	takeOverFounding takeOverStage = "founding"
	takeOverWaiting  takeOverStage = "waiting"
	takeOverDone     takeOverStage = "done"
)

// TakeOver is a boot's knowledge of nodes.conf. Once the node runs, it belongs to the loop.
type TakeOver struct {
	// Layout is nil unless the file exists, is valid and has slots. err says why it is invalid.
	Layout *bootstrap.Layout
	err    error
	// applies is set if the node has come from the file, or is about to.
	applies bool
	// Waits is set until the node may serve.
	Waits bool
}

// readLayout reads nodes.conf, unless the node is in standalone mode.
func (d *Directory) readLayout() {
	if d.Config.Standalone {
		return
	}
	t, path := &d.TakeOver, d.Config.NodesFile
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.Mode().IsRegular()) {
		return
	}
	text, err := os.ReadFile(path)
	if err == nil {
		t.Layout, err = bootstrap.ParseLayout(string(text), d.layoutSalt())
	}
	if !errors.Is(err, bootstrap.ErrNoSlots) {
		t.err = err
	}
}

// layoutSalt returns the hash of a password that admits nodes: the default user's if that may run
// CLUSTER MEET, and otherwise that of the first user who may. Cluster clients log in to all nodes
// alike, so all nodes have it. A bus with a cluster secret needs no salt.
func (d *Directory) layoutSalt() string {
	if d.Config.Settings.RequiresSecret() {
		return ""
	}
	users := d.Config.NewUsers()
	for _, user := range slices.Concat([]*acl.User{users.Default()}, users.Users()) {
		if hashes := user.Credentials(); user.MayRun("cluster|meet") && len(hashes) > 0 {
			if user.AnyPassword() {
				return ""
			}
			return slices.Min(hashes)
		}
	}
	return ""
}

// OpenNodeLog applies the clusterRule, and opens the node log. It calls checkUnique before it
// begins a take-over, to learn whether a running node has already taken over from the same
// nodes.conf.
func (d *Directory) OpenNodeLog(checkUnique func() error) (nodeWAL *wal.Log, recovered core.Recovered, err error) {
	names, err := d.List()
	if err != nil {
		return nil, recovered, wal.DescribeError(d.Config.Dir, err)
	}
	d.HasFounderFile = slices.Contains(names, wal.FounderFile)
	usedBefore := d.UsedBefore() && !d.HasFounderFile
	if d.dumps, err = readDumpRecord(d.Logs, d.Config.Dir); err != nil {
		return nil, recovered, err
	}
	d.readLayout()
	for { // startOver may lead to useLayout, and that leads to useNodeLog
		nodeWAL, recovered = nil, core.Recovered{}
		if record := d.dumps.TakeOver; record == nil || record.Stage != takeOverFounding {
			if nodeWAL, recovered, err = d.openInMode(usedBefore); err != nil {
				return nil, recovered, err
			}
		}
		facts := d.findClusterFacts(recovered)
		if facts.action() == useNodeLog {
			break
		}
		if nodeWAL != nil {
			_ = nodeWAL.Close() // nothing was appended
		}
		if err := d.changeMembership(facts, checkUnique); err != nil {
			return nil, recovered, err
		}
		usedBefore = false
	}
	if err := d.resumeTakeOver(recovered); err != nil {
		_ = nodeWAL.Close() // nothing was appended
		return nil, recovered, wal.DescribeError(d.Config.Dir, err)
	}
	if err := d.linkSharedDump(); err != nil {
		_ = nodeWAL.Close()
		return nil, recovered, err
	}
	return nodeWAL, recovered, nil
}

// changeMembership carries out any action but useNodeLog. The node log is closed.
func (d *Directory) changeMembership(facts clusterFacts, checkUnique func() error) error {
	switch facts.action() {
	case useLayout:
		return d.beginTakeOver(checkUnique)
	case startOver:
		if err := d.abandonTakeOver(); err != nil {
			return wal.DescribeError(d.Config.Dir, err)
		}
		return nil
	}
	return d.layoutRefusal(facts)
}

func (d *Directory) findClusterFacts(recovered core.Recovered) clusterFacts {
	t, record := &d.TakeOver, d.dumps.TakeOver
	f := clusterFacts{
		hasNodeLog: recovered.Position > 0, hasLayout: t.Layout != nil || t.err != nil,
		mayTakeOver: d.Config.MayTakeOverCluster() && !d.HasFounderFile,
	}
	if record == nil {
		return f
	}
	f.sameLayout = t.Layout != nil && t.Layout.Fingerprint.String() == record.Cluster
	f.waits = record.waits(recovered)
	f.tookOver = !f.waits
	if f.waits && f.sameLayout && f.hasNodeLog {
		// The file may now be that of another member, and the operator may have corrected the salt.
		cluster := lastConfiguration(recovered).Cluster
		sameCluster := cluster == t.Layout.State.Cluster || cluster == t.Layout.Fingerprint
		f.sameLayout = sameCluster && LastRecord(recovered).Node == t.Layout.Self
	}
	return f
}

// waits reports whether the node has certainly never served.
func (r *takeOverRecord) waits(recovered core.Recovered) bool {
	last := LastRecord(recovered).Boot
	hasSkipped := last >= r.Boot+wal.BootSkip/4 // the waiting boot itself has logged that number
	return r.Stage != takeOverDone && (last <= r.Boot || hasSkipped)
}

// movingLogs says how to make a node a new one without touching the files of Redis.
const movingLogs = "move data-0*, data.end, ember-0*, ember.end and " + wal.DumpRecord + " out of the directory"

func (d *Directory) layoutRefusal(f clusterFacts) error {
	path := d.Config.NodesFile
	if f.hasNodeLog {
		return fmt.Errorf("%s has changed since this node took over from it. If Redis has run since, %s on every node. "+
			"To go on with this node's own configuration instead, move %s away", path, movingLogs, path)
	}
	return fmt.Errorf("a node has taken over from %s here, but its logs are gone. If Redis has run since, %s on every node. "+
		"To start a new node that you add to the cluster, empty the directory", path, movingLogs)
}

// beginTakeOver gives a directory without a node log the one that nodes.conf leads to.
func (d *Directory) beginTakeOver(checkUnique func() error) error {
	layout, path := d.TakeOver.Layout, d.Config.NodesFile
	if err := d.TakeOver.err; err != nil {
		return fmt.Errorf("cannot take over from %s: %w. Nothing was changed", path, err)
	}
	if size, _ := storage.LogSize(d.Logs, wal.DataLogName); size > 0 && wal.HasKeys(d.Logs) { // PlanStart reports an error
		return fmt.Errorf("cannot take over from %s, because there is a data log with keys but no node log: "+
			"move either that file, or data-0* and data.end, out of the directory", path)
	}
	if err := checkUnique(); err != nil {
		return err
	}
	if err := d.writeFoundingLog(); err != nil {
		return wal.DescribeError(d.Config.Dir, err)
	}
	d.log.Info("taking over from a Redis Cluster", "file", path, "nodes", len(layout.Peers)+1,
		"replica", layout.IsReplica(), "slots", layout.Slots().Len(), "cluster", layout.State.Cluster.Public())
	return nil
}

func (d *Directory) writeFoundingLog() error {
	layout := d.TakeOver.Layout
	if err := d.recordTakeOver(&takeOverRecord{Stage: takeOverFounding}); err != nil {
		return err
	}
	if err := os.Remove(d.redis.marker()); err != nil && !errors.Is(err, fs.ErrNotExist) { // an earlier node has left it
		return err
	}
	boot := wal.BootSkip + uint64(time.Now().Unix())%foundingBoots
	if err := bootstrap.WriteLog(d.Logs, d.Config.Dir, core.FoundingLog(layout.Self, boot, layout.State)); err != nil {
		return err
	}
	return d.recordTakeOver(&takeOverRecord{Stage: takeOverWaiting, Cluster: layout.Fingerprint.String(), Boot: boot, Founded: boot})
}

// foundingBoots is half of the boot numbers that fit into an incarnation. A take-over whose number
// is lower than an earlier one's is treated like an older copy of a directory.
const foundingBoots = 1 << 30

// abandonTakeOver sets the logs aside, so that the node is a new one.
func (d *Directory) abandonTakeOver() error {
	d.log.Warn("starting over as a new node, because this one has never served: its old logs can be removed",
		"files", wal.SetAsidePrefix+"*")
	if err := d.recordTakeOver(&takeOverRecord{Stage: takeOverFounding}); err != nil {
		return err
	}
	if err := wal.SetAside(d.Logs); err != nil {
		return err
	}
	return d.recordTakeOver(nil)
}

func (d *Directory) recordTakeOver(record *takeOverRecord) error {
	d.dumps.TakeOver = record
	return d.dumps.write()
}

// resumeTakeOver records that this boot waits too, if the last one did.
func (d *Directory) resumeTakeOver(recovered core.Recovered) error {
	t, record := &d.TakeOver, d.dumps.TakeOver
	if record == nil {
		return nil
	}
	if recovered.Position == 0 { // another node has taken over here
		return d.recordTakeOver(nil)
	}
	t.applies, t.Waits = true, record.waits(recovered)
	if !t.Waits {
		return nil
	}
	record.Boot = LastRecord(recovered).Boot + 1
	record.Dump, _ = identifyDump(d.dumpToLoad()) // loading reports an unreadable file
	return d.dumps.write()
}

// CheckSoleFounder returns an error if the node is the only voter of the first configuration, and
// has learned of an earlier take-over. It has then committed a second history of the cluster, which
// raft cannot reconcile with the first.
func (d *Directory) CheckSoleFounder(state *topology.State, self wire.NodeID, boot uint64) error {
	known, _ := state.Node(self)
	isOwnBoot := known.Boot > d.dumps.TakeOver.Founded && known.Boot <= boot
	if known.Boot == 0 || isOwnBoot || !slices.Equal(d.TakeOver.Layout.State.Voters(), []wire.NodeID{self}) {
		return nil
	}
	return fmt.Errorf("%s is from before the switch from Redis, and the other nodes have newer keys. Empty the directory, "+
		"and add this node as a replica. If the others do not serve without this node's vote, first run embernode recover on them. "+
		"To go back to these keys instead, put back the volumes of all nodes", d.Config.Dir)
}

// FinishTakeOver durably records that the node may serve from now on.
func (d *Directory) FinishTakeOver() error {
	if err := d.RetireReplicaDump(); err != nil {
		return err
	}
	d.dumps.TakeOver.Stage = takeOverDone
	if err := d.dumps.write(); err != nil {
		return err
	}
	d.TakeOver.Waits = false
	return nil
}

// RetireReplicaDump renames the dump that a new replica has not loaded. A later boot would take it
// for the shard's keys, or advise the operator to load it.
func (d *Directory) RetireReplicaDump() error {
	p := &d.Plan
	if p.action != syncFromPrimary || p.Dump == "" || d.redis.inUse(p.Dump) {
		return nil
	}
	kept := p.Dump + redisInfix + TimeInName()
	switch err := os.Rename(p.Dump, kept); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	d.log.Info("renamed the dump, because this replica gets its keys from its primary", "file", kept)
	return d.Sync()
}

// NoClusterHint returns the advice for a node that is alone and has no slots. The usual advice
// would give one node the slots of all shards of a Redis Cluster.
func (d *Directory) NoClusterHint(usual string) string {
	t := &d.TakeOver
	if usual == "" || t.applies || t.Layout == nil || len(t.Layout.Peers) == 0 {
		return usual
	}
	return "this directory belongs to a Redis Cluster. To take over from it, " + movingLogs +
		" on every node, and start them under the name redis-server with cluster-enabled yes"
}

// LocalAddress returns the address that routes to the replicas of a sole primary, which would
// otherwise wait for one of them to report it. It is "" for any other node.
func (t *TakeOver) LocalAddress() string {
	if !t.Layout.IsSolePrimary() {
		return ""
	}
	return config.LocalAddress(t.Peers())
}

// Peers returns the addresses that nodes.conf has for the other nodes.
func (t *TakeOver) Peers() (peers []config.SeedPeer) {
	for _, id := range slices.SortedFunc(maps.Keys(t.Layout.Peers), wire.NodeID.Compare) {
		for _, host := range t.Layout.Peers[id].Hosts {
			peers = append(peers, config.SeedPeer{Host: host, BusPort: t.Layout.Peers[id].BusPort})
		}
	}
	return peers
}
