package reshard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// mover starts, polls and cancels atomic slot migrations. The nodes do the work and hold all the
// state, so the mover can be interrupted at any time.
type mover struct {
	*remote.Connections
	// failingSince records when each unresponsive node first failed to answer.
	failingSince map[*member]time.Time
	// underway lists the migrations that have started and are not known to have ended.
	underway []transfer
	// finished is called for each successful migration.
	finished func(transfer)
	// moved counts the slots migrated.
	moved int
}

const (
	// movesAtOnce is the number of concurrent migrations per source, so that one can copy while the
	// other waits for its target's disk.
	movesAtOnce = 2
	// arrivalsAtOnce is that number per target. A cache cannot evict the keys of a running
	// migration, so each takes at most 1/cacheParts of it, and all together half.
	arrivalsAtOnce = 4
	cacheParts     = 2 * arrivalsAtOnce
	// moveBytes is the approximate size of one migration. It limits the work lost when one is
	// cancelled or restarted.
	moveBytes = 256 << 20
	// outageTimeout is how long a node may be unavailable, for example during a restart.
	outageTimeout = 30 * time.Second
)

func newMover(r *remote.Dialer) *mover {
	return &mover{Connections: remote.NewConnections(r), failingSince: map[*member]time.Time{}, finished: func(transfer) {}}
}

// tolerate returns nil if err is transient and the node has been failing for less than
// outageTimeout, or is loading, which may take any time. Otherwise it returns err.
func (m *mover) tolerate(node *member, err error) error {
	if reply, answered := errors.AsType[respclient.ErrorReply](err); answered && !isTransient(reply) {
		return err
	}
	since, known := m.failingSince[node]
	switch {
	case !known || remote.ErrorCode(err) == "LOADING":
		m.failingSince[node] = time.Now()
	case time.Since(since) > outageTimeout:
		return err
	}
	return nil
}

// isTransient reports whether a retry may succeed: the node is loading, the slots have only just
// arrived and cannot move yet, or the configuration changed while the command was in flight.
func isTransient(reply respclient.ErrorReply) bool {
	text := string(reply)
	return strings.HasPrefix(text, "LOADING ") || strings.HasPrefix(text, "ERR I am already migrating slot") || strings.Contains(text, ", the command was made for ")
}

// awaitLoaded waits until a node responds and has loaded its keys. Until then it can neither move
// slots nor say how large they are.
func (m *mover) awaitLoaded(ctx context.Context, out io.Writer, node *member) error {
	for announced := false; ; announced = true {
		reply, err := m.Call(node.Address, "INFO", "persistence")
		switch {
		case err == nil && respclient.InfoField(string(reply.Str), "loading") != "1":
			delete(m.failingSince, node)
			return nil
		case err == nil:
			delete(m.failingSince, node)
			err = fmt.Errorf("%s is loading its keys", node)
		case m.tolerate(node, err) != nil:
			return err
		}
		if !announced {
			fmt.Fprintf(out, "Waiting, because %v.\n", err)
		}
		select {
		case <-ctx.Done():
			return errInterrupted
		case <-time.After(remote.PollInterval):
		}
	}
}

// partSize returns how many slots of a move make one migration.
func (m *mover) partSize(move transfer) (int, error) {
	source, err := m.Call(move.from.Address, "INFO", "memory")
	if err != nil {
		return 0, err
	}
	sourceInfo := string(source.Str)
	target, _ := m.Call(move.to.Address, "INFO", "memory") // the migration waits for a target that is away
	bytes, err := strconv.Atoi(respclient.InfoField(sourceInfo, "used_memory_dataset"))
	if err != nil {
		return 0, fmt.Errorf("%s does not report used_memory_dataset: %w", move.from, err)
	}
	slotBytes := int(max(move.density, 1) * float64(bytes/move.from.Slots.Len()))
	return max(partBytes(string(target.Str))/max(slotBytes, 1), 1), nil
}

// partBytes returns the size of one migration to a node that has returned this INFO memory.
func partBytes(info string) int {
	limit, _ := strconv.Atoi(respclient.InfoField(info, "maxmemory"))
	if limit == 0 || respclient.InfoField(info, "maxmemory_policy") == "noeviction" {
		return moveBytes
	}
	return min(moveBytes, limit/cacheParts)
}

// findRunning records the migrations that are already running.
func (m *mover) findRunning(members []*member) error {
	m.underway = nil
	for _, from := range members {
		if from.Failed || from.Slots.Empty() {
			continue
		}
		reply, err := m.Call(from.Address, "CLUSTER", "GETSLOTMIGRATIONS")
		if err != nil {
			return err
		}
		for i := range reply.Array {
			job := &reply.Array[i]
			to := slices.IndexFunc(members, func(other *member) bool { return other.ID == remote.FieldOf(job, "target_node") })
			moving, err := slots.ParseSet(remote.FieldOf(job, "slot_ranges"))
			if err != nil {
				return err
			}
			if remote.FieldOf(job, "operation") == "EXPORT" && !remote.HasEnded(remote.FieldOf(job, "state")) && to >= 0 {
				m.underway = append(m.underway, transfer{from: from, to: members[to], slots: moving})
			}
		}
	}
	return nil
}

// run performs moves and waits for the running migrations. If it fails, it leaves the running ones
// alone.
func (m *mover) run(ctx context.Context, moves []transfer) error {
	for {
		var err error
		if moves, err = m.begin(moves); err != nil || len(moves)+len(m.underway) == 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return errInterrupted
		case <-time.After(remote.PollInterval):
		}
		for _, from := range m.sources() {
			if err := m.poll(from); err != nil {
				return err
			}
		}
	}
}

// errInterrupted is returned after SIGINT or SIGTERM.
var errInterrupted = errors.New("interrupted")

// begin starts as many moves as may run at once, and returns the rest.
func (m *mover) begin(moves []transfer) (left []transfer, err error) {
	for _, move := range moves {
		if !m.mayBegin(move) {
			left = append(left, move)
			continue
		}
		command := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
		for _, r := range move.slots.Ranges() {
			command = append(command, r.First.String(), r.Last.String())
		}
		if _, err := m.Call(move.from.Address, append(command, "NODE", move.to.ID)...); err != nil {
			if err := m.tolerate(move.from, err); err != nil {
				return nil, fmt.Errorf("cannot migrate slots %s to %s: %w", remote.Brief(move.slots), move.to, err)
			}
			left = append(left, move)
			continue
		}
		delete(m.failingSince, move.from)
		m.underway = append(m.underway, move)
	}
	return left, nil
}

func (m *mover) mayBegin(next transfer) bool {
	leaving, arriving := 0, 0
	for _, move := range m.underway {
		if move.from == next.from {
			leaving++
		}
		if move.to == next.to {
			arriving++
		}
	}
	return leaving < movesAtOnce && arriving < arrivalsAtOnce
}

// sources returns the source nodes of the running migrations.
func (m *mover) sources() (nodes []*member) {
	for _, move := range m.underway {
		if !slices.Contains(nodes, move.from) {
			nodes = append(nodes, move.from)
		}
	}
	return nodes
}

// poll updates the state of the migrations from one node. It forgets a migration that the node does
// not know, because the caller plans again from the actual slot ownership.
func (m *mover) poll(from *member) (err error) {
	reply, err := m.Call(from.Address, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil {
		return m.tolerate(from, err)
	}
	delete(m.failingSince, from)
	m.underway = slices.DeleteFunc(m.underway, func(move transfer) bool {
		if move.from != from {
			return false
		}
		state, message := stateOf(&reply, move.slots)
		switch state {
		case "success":
			m.moved += move.slots.Len()
			m.finished(move)
		case "failed":
			err = fmt.Errorf("the migration of slots %s from %s to %s failed: %s", remote.Brief(move.slots), from, move.to, message)
		case "cancelled":
			err = fmt.Errorf("another client cancelled the migration of slots %s from %s to %s", remote.Brief(move.slots), from, move.to)
		}
		return state == "" || remote.HasEnded(state)
	})
	return err
}

// stateOf returns the state of the newest export of the given slots in a GETSLOTMIGRATIONS reply,
// or "" if there is none.
func stateOf(jobs *resp.Value, moving slots.Set) (state, message string) {
	for i := range jobs.Array {
		job := &jobs.Array[i]
		of, err := slots.ParseSet(remote.FieldOf(job, "slot_ranges"))
		if err == nil && of == moving && remote.FieldOf(job, "operation") == "EXPORT" {
			return remote.FieldOf(job, "state"), remote.FieldOf(job, "message")
		}
	}
	return "", ""
}

// abandon cancels the running migrations after a failure, and returns the error to report.
func (m *mover) abandon(failure error) error {
	return errors.Join(fmt.Errorf("%w; %d slots were moved; run the command again to resume", failure, m.moved), m.cancel())
}

// cancel cancels the running migrations. The error names the unreachable nodes, whose migrations
// continue.
func (m *mover) cancel() error {
	var failures []error
	for _, from := range m.sources() {
		_, err := m.Call(from.Address, "CLUSTER", "CANCELSLOTMIGRATIONS")
		// an error reply means that the migrations had already ended
		if _, answered := errors.AsType[respclient.ErrorReply](err); err != nil && !answered {
			failures = append(failures, fmt.Errorf("%w, so its migrations continue", err))
			continue
		}
		_ = m.poll(from) // counts those that succeeded; the others are known to be cancelled
	}
	return errors.Join(failures...)
}
