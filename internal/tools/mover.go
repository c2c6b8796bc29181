package tools

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// mover has the nodes of a running cluster move slots to each other. The nodes do it by themselves: a mover begins the moves, follows them, and can
// cancel them. Whatever becomes of it, all that there is to know is in the cluster.
type mover struct {
	remote    *remote
	operators map[string]*respclient.Client // by address
	// silent says since when a node does not answer.
	silent map[*member]time.Time
	// underway are the moves that have begun and are not known to have ended.
	underway []transfer
	// finished is told of each move that has ended well. moved counts their slots.
	finished func(transfer)
	moved    int
}

const (
	// movesAtOnce is how many moves a node has under way: while one waits for the disk of its target, the other copies.
	movesAtOnce = 2
	// moveBytes is about how much data one move has. What is cancelled, or begins again, is no more than that.
	moveBytes = 256 << 20
	// lookPause is the time between two looks at the moves, outagePatience how long a node may be away meanwhile: it may be starting again.
	lookPause      = 100 * time.Millisecond
	outagePatience = 30 * time.Second
)

func newMover(r *remote) *mover {
	return &mover{remote: r, operators: map[string]*respclient.Client{}, silent: map[*member]time.Time{}, finished: func(transfer) {}}
}

func (m *mover) close() {
	for _, o := range m.operators {
		o.Close()
	}
}

// ask has a node execute a command. An error that is no ErrorReply is one of the connection. Both name the node.
func (m *mover) ask(address string, args ...string) (resp.Value, error) {
	o := m.operators[address]
	if o == nil {
		var err error
		if o, err = m.remote.dial(address); err != nil {
			return resp.Value{}, err
		}
		m.operators[address] = o
	}
	reply, err := o.Call(args...)
	if _, answered := errors.AsType[respclient.ErrorReply](err); err != nil && !answered {
		o.Close()
		delete(m.operators, address)
		return reply, fmt.Errorf("%s does not answer: %w", address, withoutAddress(err))
	} else if err != nil {
		return reply, fmt.Errorf("%s refuses: %w", address, err)
	}
	return reply, nil
}

// bear returns an error of a node unless that may come back soon.
func (m *mover) bear(node *member, err error) error {
	if reply, answered := errors.AsType[respclient.ErrorReply](err); answered && !isPassing(reply) {
		return err
	}
	since, known := m.silent[node]
	switch {
	case !known:
		m.silent[node] = time.Now()
	case time.Since(since) > outagePatience:
		return err
	}
	return nil
}

// isPassing reports whether a node will answer otherwise soon: it is starting, slots that have just come have to stay for a moment, or the configuration has
// changed while the command was on its way.
func isPassing(reply respclient.ErrorReply) bool {
	text := string(reply)
	return strings.HasPrefix(text, "LOADING ") || strings.HasPrefix(text, "ERR I am already migrating slot") || strings.Contains(text, ", the command was made for ")
}

// partSize returns how many slots of a node have about as much data as one move should.
func (m *mover) partSize(from *member) (int, error) {
	reply, err := m.ask(from.address, "INFO", "memory")
	if err != nil {
		return 0, err
	}
	bytes, err := strconv.Atoi(respclient.InfoField(string(reply.Str), "used_memory_dataset"))
	if err != nil {
		return 0, fmt.Errorf("%s does not tell how much data it has: %w", from, err)
	}
	return max(moveBytes/max(bytes/from.slots.Len(), 1), 1), nil
}

// find takes notice of the moves that are under way already.
func (m *mover) find(members []*member) error {
	m.underway = nil
	for _, from := range members {
		if from.failed || from.slots.Empty() {
			continue
		}
		reply, err := m.ask(from.address, "CLUSTER", "GETSLOTMIGRATIONS")
		if err != nil {
			return err
		}
		for i := range reply.Array {
			job := &reply.Array[i]
			to := slices.IndexFunc(members, func(other *member) bool { return other.id == fieldOf(job, "target_node") })
			moving, err := slots.ParseSet(fieldOf(job, "slot_ranges"))
			if err != nil {
				return err
			}
			if fieldOf(job, "operation") == "EXPORT" && !hasEnded(fieldOf(job, "state")) && to >= 0 {
				m.underway = append(m.underway, transfer{from: from, to: members[to], slots: moving})
			}
		}
	}
	return nil
}

func hasEnded(state string) bool {
	return state == "success" || state == "failed" || state == "cancelled"
}

// run carries out moves, and those that are under way. It ends early with an error, and leaves then what is under way.
func (m *mover) run(ctx context.Context, moves []transfer) error {
	for {
		var err error
		if moves, err = m.begin(moves); err != nil || len(moves)+len(m.underway) == 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return errInterrupted
		case <-time.After(lookPause):
		}
		for _, from := range m.sources() {
			if err := m.look(from); err != nil {
				return err
			}
		}
	}
}

// errInterrupted is what ends a command that was told to stop.
var errInterrupted = errors.New("interrupted")

// begin begins the moves for which there is room, and returns the others.
func (m *mover) begin(moves []transfer) (left []transfer, err error) {
	for _, move := range moves {
		if m.countFrom(move.from) >= movesAtOnce {
			left = append(left, move)
			continue
		}
		command := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
		for _, r := range move.slots.Ranges() {
			command = append(command, r.First.String(), r.Last.String())
		}
		if _, err := m.ask(move.from.address, append(command, "NODE", move.to.id)...); err != nil {
			if err := m.bear(move.from, err); err != nil {
				return nil, fmt.Errorf("slots %s do not go to %s: %w", brief(move.slots), move.to, err)
			}
			left = append(left, move)
			continue
		}
		delete(m.silent, move.from)
		m.underway = append(m.underway, move)
	}
	return left, nil
}

func (m *mover) countFrom(from *member) (count int) {
	for _, move := range m.underway {
		if move.from == from {
			count++
		}
	}
	return count
}

// sources returns the nodes from which slots are on their way.
func (m *mover) sources() (nodes []*member) {
	for _, move := range m.underway {
		if !slices.Contains(nodes, move.from) {
			nodes = append(nodes, move.from)
		}
	}
	return nodes
}

// look finds out what has become of the moves from a node. One of which the node knows nothing is forgotten: who has it made looks at the slots again.
func (m *mover) look(from *member) (err error) {
	reply, err := m.ask(from.address, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil {
		return m.bear(from, err)
	}
	delete(m.silent, from)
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
			err = fmt.Errorf("the move of slots %s from %s to %s has failed: %s", brief(move.slots), from, move.to, message)
		case "cancelled":
			err = fmt.Errorf("somebody has cancelled the move of slots %s from %s to %s", brief(move.slots), from, move.to)
		}
		return state == "" || hasEnded(state)
	})
	return err
}

// stateOf returns what GETSLOTMIGRATIONS says of the newest move of some slots away from the node, and nothing if there is none.
func stateOf(jobs *resp.Value, moving slots.Set) (state, message string) {
	for i := range jobs.Array {
		job := &jobs.Array[i]
		if of, err := slots.ParseSet(fieldOf(job, "slot_ranges")); err == nil && of == moving && fieldOf(job, "operation") == "EXPORT" {
			return fieldOf(job, "state"), fieldOf(job, "message")
		}
	}
	return "", ""
}

// cancel ends what is under way. The error tells of nodes that could not be told: there the moves go on.
func (m *mover) cancel() error {
	var failures []error
	for _, from := range m.sources() {
		_, err := m.ask(from.address, "CLUSTER", "CANCELSLOTMIGRATIONS")
		if _, answered := errors.AsType[respclient.ErrorReply](err); err != nil && !answered { // an error reply says that moves had ended before
			failures = append(failures, fmt.Errorf("%w, so that its moves go on", err))
			continue
		}
		_ = m.look(from) // which counts those that had ended well, and has nothing new to say of the others
	}
	return errors.Join(failures...)
}

// brief shows a few ranges of slots.
func brief(set slots.Set) string {
	const most = 3
	ranges := set.Ranges()
	if len(ranges) <= most {
		return set.String()
	}
	var shown slots.Set
	for _, r := range ranges[:most] {
		shown.AddRange(r)
	}
	return fmt.Sprintf("%s and %d more", shown, set.Len()-shown.Len())
}
