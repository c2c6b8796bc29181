package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/storage"
)

// A ClusterID identifies a cluster. It has 32 hexadecimal digits, drawn when the cluster is formed.
type ClusterID string

// lastCluster is what a member remembers of the cluster that it is in, or was in last.
//
// A node that has left or been removed looks like a new one to package membership. It would form a
// second cluster, whose epochs start again. So the member keeps this in a file of its own, as words
// of text: the cluster's ID, and then the addresses.
type lastCluster struct {
	// id is zero if the member has never been in a cluster.
	id wire.ClusterID
	// peers are the addresses of some other members. A member that is its own only seed has no
	// other way back.
	peers []netip.AddrPort
}

const (
	clusterFile = "member.cluster"
	// maxPeers bounds lastCluster.peers.
	maxPeers = 8
	// durableGuard stands among the addresses under Options.Durable. Earlier releases, which would ignore
	// the data log, refuse the file with an error that quotes it.
	durableGuard = "this-directory-needs-release-0.8.0-and-Options.Durable"
)

func readLastCluster(dir storage.Directory) (last lastCluster, err error) {
	text, err := readFile(dir, clusterFile)
	if errors.Is(err, fs.ErrNotExist) {
		return last, nil
	} else if err != nil {
		return last, err
	}
	id, peers, _ := strings.Cut(text, "\n")
	if last.id, err = wire.ParseClusterID(id); err != nil {
		return last, fmt.Errorf("%s is damaged: %w", clusterFile, err)
	}
	for word := range strings.FieldsSeq(peers) {
		if word == durableGuard {
			continue
		}
		peer, err := netip.ParseAddrPort(word)
		if err != nil {
			return last, fmt.Errorf("%s is damaged: %w", clusterFile, err)
		}
		last.peers = append(last.peers, peer)
	}
	return last, nil
}

// update stores the cluster of a configuration durably, unless nothing has changed.
func (l *lastCluster) update(dir storage.Directory, state *topology.State, self wire.NodeID, isDurable bool) error {
	next := lastCluster{id: state.Cluster}
	text := fmt.Sprintln(next.id)
	if isDurable {
		text += fmt.Sprintln(durableGuard)
	}
	for _, n := range state.Nodes() {
		if peer := addressOf(&n); n.ID != self && peer.IsValid() && len(next.peers) < maxPeers {
			next.peers = append(next.peers, peer)
			text += fmt.Sprintln(peer)
		}
	}
	if next.id == l.id && slices.Equal(next.peers, l.peers) {
		return nil
	}
	*l = next
	return replaceFile(dir, clusterFile, text)
}

func readFile(dir storage.Directory, name string) (string, error) {
	file, err := dir.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return "", err
	}
	text := make([]byte, size)
	_, err = file.ReadAt(text, 0)
	return string(text), err
}

// replaceFile replaces a file atomically and durably.
func replaceFile(dir storage.Directory, name, text string) error {
	temporary := name + ".new"
	if err := dir.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := dir.Create(temporary)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Append([]byte(text)), file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := dir.Rename(temporary, name); err != nil {
		return err
	}
	return dir.Sync()
}

// isFormed reports whether a configuration is that of a cluster in this package's sense. Package
// membership also puts nodes that are still looking for one into clusters, which have no slots.
func isFormed(state *topology.State) bool { return state.AssignedSlots() > 0 }

// mayForm returns nil if the member may form a cluster, and otherwise the reason.
func (p *Process) mayForm() error {
	switch {
	case !p.required.IsZero():
		return fmt.Errorf("no seed has admitted the member to cluster %v", p.required)
	case !p.last.id.IsZero():
		return fmt.Errorf("the directory has left cluster %v, and no seed or former peer has admitted it again; "+
			"to form a new cluster, use an empty directory", p.last.id)
	case p.weight == 0:
		return errors.New("no seed has admitted the member to a cluster, and it cannot form one because its weight is 0")
	}
	return nil
}

// ignores implements membership.Options.Ignores. A member that must not form a cluster also stays
// silent toward new members, which would otherwise take its answer as proof that there is none.
func (p *Process) ignores(other topology.Party, from netip.AddrPort) bool {
	switch state := p.node.State(); {
	case p.replicator.isRestored(): // it must form the cluster itself
		return true
	case p.hasOnlyCopies() && p.required.IsZero() && other.Slots && other.Cluster != state.Cluster:
		p.refuseCluster(other, from)
		return true
	case isFormed(state):
		// A member that is alone joins a cluster that it meets.
		return !p.required.IsZero() && other.Slots && other.Cluster != p.required
	case !p.required.IsZero():
		return other.Cluster != p.required
	case !p.last.id.IsZero():
		// The address of a former peer may belong to an unrelated cluster by now.
		return other.Cluster != p.last.id && (!other.Slots || !slices.Contains(p.seeds.all(), from))
	}
	return false
}

// hasOnlyCopies reports whether the member has State and is a cluster by itself. It would lose all
// slots by joining another cluster, and their state with them.
func (p *Process) hasOnlyCopies() bool {
	state := p.node.State()
	return p.mover != nil && isFormed(state) && len(state.Nodes()) == 1
}

// refuseCluster reports a cluster that the member would otherwise join. If that one has several
// members, it is probably the real one, so this member stops serving the same keys beside it.
func (p *Process) refuseCluster(other topology.Party, from netip.AddrPort) {
	if !other.Solo() {
		p.fatal = fmt.Errorf("there is another cluster at %v, and %w", from, errOwnCluster)
	} else if p.refusedCluster != other.Cluster {
		p.refusedCluster = other.Cluster
		p.logger.Error("the member stays out of another cluster", "address", from, "cause", errOwnCluster)
	}
}

var errOwnCluster = errors.New(
	"this member has formed a cluster of its own, whose state a join would discard: to join the other, start it with an empty directory")

// raiseFirstEpoch gives the owner in a cluster's first configuration an epoch above 0, which stands
// for no owner. It reports whether every owner has one.
func (p *Process) raiseFirstEpoch() bool {
	state := p.node.State()
	i := slices.IndexFunc(state.Shards(), func(s topology.Shard) bool { return s.Epoch == 0 && !state.SlotsOf(s.ID).Empty() })
	if i >= 0 && !p.raising {
		// After a failure, the next step tries again.
		done := func(topology.Result, error) { p.raising = false }
		p.raising = p.node.Propose(topology.BumpEpoch{Shard: state.Shards()[i].ID}, done) == nil
	}
	return i < 0
}

// obstacle says why the member has no view yet.
func (p *Process) obstacle() string {
	switch state := p.node.State(); {
	case p.node.Joining():
		return "the cluster has not committed the member's join, which needs a majority of its voters"
	case p.node.Conflict() != nil:
		return errAddressTaken.Error()
	case isFormed(state):
		return fmt.Sprintf("cluster %v has not committed the member's start, which needs a majority of its voters", state.Cluster)
	case p.mayForm() != nil:
		return p.mayForm().Error()
	}
	reason, awaitsInit := p.node.Obstacle()
	if awaitsInit {
		return "it cannot form one yet: " + reason
	}
	return withoutStoreAdvice(reason)
}
