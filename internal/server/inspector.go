package server

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// Inspector lets other goroutines read a server's state, across its restarts. The zero value is
// ready for use as Options.Inspector.
type Inspector struct {
	// running is the boot whose loop runs, or nil.
	running atomic.Pointer[inspected]
}

type inspected struct {
	server *Server
	// turn holds a token while a request is in the mailbox, so that requests to a busy loop do not
	// pile up.
	turn chan struct{}
	// ended is closed when the loop has ended.
	ended chan struct{}
}

// ErrNotRunning is returned while the server opens its directory, and after its loop has ended.
var ErrNotRunning = errors.New("the node is starting or stopping")

// attach makes the inspector, if there is one, ask s until detach is called.
func (i *Inspector) attach(s *Server) (detach func()) {
	if i == nil {
		return func() {}
	}
	boot := &inspected{server: s, turn: make(chan struct{}, 1), ended: make(chan struct{})}
	i.running.Store(boot)
	return func() {
		i.running.Store(nil)
		close(boot.ended)
	}
}

// inspect calls read on the loop and returns its result.
func inspect[T any](ctx context.Context, i *Inspector, read func(*Server) T) (result T, err error) {
	boot := i.running.Load()
	if boot == nil {
		return result, ErrNotRunning
	}
	turn, answer := boot.turn, make(chan T, 1)
	for {
		select {
		case turn <- struct{}{}:
			turn = nil
			boot.server.loop.mail.post(func() {
				answer <- read(boot.server)
				<-boot.turn
			})
		case result = <-answer:
			return result, nil
		case <-boot.ended:
			return result, ErrNotRunning
		case <-ctx.Done():
			return result, errors.New("the event loop does not answer: it runs a long command or is stuck")
		}
	}
}

// WhyNotReady returns why the node is not ready, or "" if it is.
func (i *Inspector) WhyNotReady(ctx context.Context) (string, error) {
	return inspect(ctx, i, (*Server).whyNotReady)
}

// Snapshot is the state of a node at one moment.
type Snapshot struct {
	Self topology.Node
	// Primary is set if the node is the primary of its shard, which has that many Slots and
	// Replicas.
	Primary         bool
	Slots, Replicas int
	// FailedNodes and FailedVoters count the members that the node considers failed.
	FailedNodes, FailedVoters int
	// Migrations counts the cluster's atomic migrations, and OpenSlots its key-by-key migrations.
	Migrations, OpenSlots int
	Keys, ExpiringKeys    int
	// Memory is used_memory, and MaxMemory the limit on it, or 0.
	Memory, MaxMemory int64
	// Info holds the fields of CLUSTER INFO and of those sections of INFO that are not covered by
	// the fields here.
	Info       map[string]string
	Statistics command.Summary
}

// Snapshot returns the node's current state.
func (i *Inspector) Snapshot(ctx context.Context) (*Snapshot, error) {
	return inspect(ctx, i, (*Server).snapshot)
}

func (s *Server) snapshot() *Snapshot {
	node := s.loop.node
	state, memory := node.State(), node.Memory()
	self, _ := state.Node(node.ID())
	shard, _ := state.ShardOf(node.ID())
	snapshot := &Snapshot{
		Self: self, Primary: shard.Primary == self.ID, Slots: state.SlotsOf(shard.ID).Len(), Replicas: len(shard.Members) - 1,
		Migrations: len(state.Migrations()), OpenSlots: len(state.OpenSlots()),
		Keys: node.Space().Visible(), ExpiringKeys: node.Space().Volatile(),
		Memory: memory.Used, MaxMemory: cmp.Or(memory.Bound, s.settings.MaxMemory),
		Info: map[string]string{}, Statistics: s.statistics.Summary(),
	}
	for _, member := range state.Nodes() {
		if node.Health(member.ID) == topology.Failed {
			snapshot.FailedNodes++
		}
	}
	for _, voter := range state.Voters() {
		if node.Health(voter) == topology.Failed {
			snapshot.FailedVoters++
		}
	}
	for _, section := range [...]string{"server", "clients", "persistence", "stats", "replication", "cpu", "cluster", "waits"} {
		for _, field := range node.Info(section) {
			snapshot.Info[field.Name] = field.Value
		}
	}
	for line := range strings.Lines(string(node.View().AppendInfo(nil))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		snapshot.Info[name] = value
	}
	return snapshot
}
