//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
)

const (
	// writers write and read through go-redis's client of clusters. Besides, each node has a reader that asks it alone: one that was replaced
	// unknowingly would show that to it.
	writers = 6
	// hotKeys are written and read by all. Every so many of the writes are of keys that nobody writes again.
	hotKeys  = 12
	newEvery = 4
	// thinking is the pause of a client after each command.
	thinking = 2 * time.Millisecond
)

// clients are some that use a cluster, and all that they have seen.
type clients struct {
	t       *testing.T
	began   time.Time
	stop    context.CancelFunc
	running sync.WaitGroup
	cluster *redis.ClusterClient
	// acknowledged counts writes to the first half of the slots.
	acknowledged atomic.Int64

	mutex   sync.Mutex // of what follows
	history []linearizability.Operation
	newKeys []string
	// refusals counts the errors of clients of the whole cluster, by kind.
	refusals map[string]int
}

const (
	// patience is how long clients wait for an answer, by go-redis's default. They take less while nodes fall silent, to notice more of it.
	patience       = 3 * time.Second
	littlePatience = time.Second
)

// use starts clients.
func use(c *cluster, patience time.Duration) *clients {
	c.t.Helper()
	ctx, stop := context.WithCancel(c.t.Context())
	u := &clients{t: c.t, began: time.Now(), stop: stop, refusals: map[string]int{}}
	options := &redis.ClusterOptions{DialTimeout: 500 * time.Millisecond, ReadTimeout: patience, NewClient: newClient}
	for _, n := range c.nodes {
		options.Addrs = append(options.Addrs, addressOf(n.host))
	}
	u.cluster = redis.NewClusterClient(options)
	for number := range writers {
		u.running.Go(func() { u.write(ctx, number) })
	}
	for i, n := range c.nodes {
		u.running.Go(func() { u.readFrom(ctx, writers+i, addressOf(n.host)) })
	}
	u.t.Cleanup(u.end)
	return u
}

// awaitWrites waits until the first shard has acknowledged some more writes.
func (u *clients) awaitWrites() {
	u.t.Helper()
	const some = 50
	before := u.acknowledged.Load()
	await(u.t, "clients write", func() bool { return u.acknowledged.Load() >= before+some })
}

// end stops the clients.
func (u *clients) end() {
	u.stop()
	u.running.Wait()
	u.cluster.Close()
}

// key names a key that only the clients of this test use.
func (u *clients) key(kind string, name any) string {
	return fmt.Sprint(u.t.Name(), ":", kind, ":", name)
}

func (u *clients) hotKey() string { return u.key("hot", rand.IntN(hotKeys)) }

func (u *clients) write(ctx context.Context, client int) {
	for number := 0; ctx.Err() == nil; number++ {
		value := fmt.Sprintf("%d.%d", client, number)
		switch {
		case number%2 == 0:
			u.do(ctx, u.cluster, client, "GET", u.hotKey())
		case number%newEvery == 1:
			key := u.key("new", value)
			u.mutex.Lock()
			u.newKeys = append(u.newKeys, key)
			u.mutex.Unlock()
			u.do(ctx, u.cluster, client, "SET", key, value)
		default:
			u.do(ctx, u.cluster, client, "SET", u.hotKey(), value)
		}
		rest(ctx, thinking)
	}
}

// readFrom reads from one node, and waits for its answers however long it takes.
func (u *clients) readFrom(ctx context.Context, client int, address string) {
	direct := newClient(&redis.Options{Addr: address, MaxRetries: -1, DialTimeout: 500 * time.Millisecond, ReadTimeout: time.Minute, PoolSize: 1})
	defer direct.Close()
	context.AfterFunc(ctx, func() { direct.Close() })
	for ctx.Err() == nil {
		u.do(ctx, direct, client, "GET", u.hotKey())
		rest(ctx, 5*thinking)
	}
}

func rest(ctx context.Context, pause time.Duration) {
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	}
}

// do sends a command and records what comes of it.
func (u *clients) do(ctx context.Context, through redis.Cmdable, client int, args ...string) error {
	words := make([]any, len(args))
	for i, arg := range args {
		words[i] = arg
	}
	command := redis.NewCmd(ctx, words...)
	operation := linearizability.Operation{Client: client, Args: args, Call: time.Since(u.began)}
	err := through.(interface {
		Process(ctx context.Context, command redis.Cmder) error
	}).Process(ctx, command)
	operation.Return = time.Since(u.began)
	operation.Outcome, operation.Reply = outcome(command, err)
	u.mutex.Lock()
	defer u.mutex.Unlock()
	operation.ID = uint64(len(u.history))
	u.history = append(u.history, operation)
	switch {
	case err == nil && args[0] == "SET" && slots.Of([]byte(args[1])) < slots.Count/2:
		u.acknowledged.Add(1)
	case operation.Outcome != linearizability.OK && ctx.Err() == nil && through == redis.Cmdable(u.cluster):
		u.refusals[kind(err)]++
		u.cluster.ReloadState(ctx) // as go-redis does it before it repeats a command
	}
	return err
}

// outcome tells what a client knows behind an attempt.
func outcome(command *redis.Cmd, err error) (linearizability.Outcome, linearizability.Reply) {
	switch {
	case errors.Is(err, redis.Nil):
		return linearizability.OK, linearizability.Reply{Kind: linearizability.Nil}
	case errors.As(err, new(noReply)):
		return linearizability.Unknown, linearizability.Reply{}
	case err != nil:
		return linearizability.Failed, linearizability.Reply{}
	case command.Name() == "set":
		return linearizability.OK, linearizability.Reply{Kind: linearizability.Status, Text: command.Val().(string)}
	}
	return linearizability.OK, linearizability.Reply{Kind: linearizability.Bulk, Text: command.Val().(string)}
}

// kind names an error by what a client can do about it.
func kind(err error) string {
	if refusal := redis.Error(nil); errors.As(err, &refusal) {
		word, _, _ := strings.Cut(refusal.Error(), " ")
		return word
	}
	if errors.As(err, new(noReply)) {
		return "no reply"
	}
	return "no connection"
}

// judge ends the clients and returns the verdict on their history, to which it adds a look at every key: what was acknowledged has to be there.
func (u *clients) judge() linearizability.Report {
	u.t.Helper()
	u.stop()
	u.running.Wait()
	keys := u.newKeys
	for i := range hotKeys {
		keys = append(keys, u.key("hot", i))
	}
	for _, key := range keys {
		await(u.t, "every key can be read", func() bool {
			err := u.do(u.t.Context(), u.cluster, 0, "GET", key)
			return err == nil || errors.Is(err, redis.Nil)
		})
	}
	u.t.Logf("%d commands; errors: %v", len(u.history), u.refusals)
	return linearizability.Check(linearizability.Resolve(u.history, shown(u.history)), linearizability.Options{})
}

// ofKills are the errors that clients have to expect while nodes end and others take their places. A redirect is one: to a node that is gone, until it has a
// successor.
var ofKills = []string{"no reply", "no connection", "CLUSTERDOWN", "LOADING", "MOVED"}

// expect fails the test if clients of the cluster have seen other errors than some.
func (u *clients) expect(kinds ...string) {
	u.t.Helper()
	u.mutex.Lock()
	defer u.mutex.Unlock()
	for kind, count := range u.refusals {
		if !slices.Contains(kinds, kind) {
			u.t.Errorf("clients had %d errors of kind %s", count, kind)
		}
	}
}

// accept fails the test unless the history has an explanation, and clients have seen no other errors than some.
func (u *clients) accept(kinds ...string) {
	u.t.Helper()
	u.expect(kinds...)
	if report := u.judge(); report.Verdict != linearizability.Legal {
		u.t.Error(report.String())
	}
}

// shown tells of writes without a reply which have taken effect, and by when: each value is written once, so whoever reads it shows that. A value that
// nobody has read may as well never have been written.
func shown(history []linearizability.Operation) linearizability.Log {
	first := map[string]time.Duration{}
	for i := range history {
		o := &history[i]
		if o.Args[0] != "GET" || o.Reply.Kind != linearizability.Bulk {
			continue
		}
		if at, seen := first[o.Reply.Text]; !seen || o.Return < at {
			first[o.Reply.Text] = o.Return
		}
	}
	return func(id uint64) (time.Duration, bool) {
		o := &history[id]
		if o.Args[0] != "SET" {
			return 0, false
		}
		at, seen := first[o.Args[2]]
		return at, seen
	}
}

// newClient returns a client of one node that never sends a command again of which nobody knows whether it was executed. By itself go-redis does, and then a
// write may take effect twice.
func newClient(options *redis.Options) *redis.Client {
	client := redis.NewClient(options)
	client.AddHook(once{})
	return client
}

// noReply is the error of a command that may have been executed.
type noReply struct{ cause string }

func (e noReply) Error() string { return "no reply: " + e.cause }

// once is the hook that finds out what may have been executed.
type once struct{}

func (once) DialHook(next redis.DialHook) redis.DialHook { return next }

func (once) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error { return ofSent(next(ctx, command)) }
}

func (once) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, commands []redis.Cmder) error { return ofSent(next(ctx, commands)) }
}

// ofSent returns an error as it is if it says that the command was refused, or never sent.
func ofSent(err error) error {
	dialed := (*net.OpError)(nil)
	switch {
	case err == nil, errors.As(err, new(redis.Error)), errors.As(err, &dialed) && dialed.Op == "dial":
		return err
	}
	return noReply{err.Error()}
}

// silence is a log that go-redis cannot fill with the ends of nodes.
type silence struct{}

func (silence) Printf(context.Context, string, ...any) {}
