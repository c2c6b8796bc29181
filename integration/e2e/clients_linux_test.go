//go:build external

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
	// writers is the number of clients that use go-redis's cluster client. Each node also has a
	// reader that connects only to it, to detect stale reads from a deposed primary.
	writers = 6
	// hotKeys is the number of keys that all clients read and write.
	hotKeys = 12
	// One in newEvery commands writes a new key, which is never overwritten.
	newEvery = 4
	// thinkTime is a client's pause after each command.
	thinkTime = 2 * time.Millisecond
)

// clients is a workload and its history.
type clients struct {
	t       *testing.T
	began   time.Time
	stop    context.CancelFunc
	running sync.WaitGroup
	cluster *redis.ClusterClient
	// addReader starts a reader of one node, and returns the function that stops it. readers holds
	// those functions by address.
	addReader func(address string) context.CancelFunc
	readers   map[string]context.CancelFunc
	// acknowledged counts writes to the first half of the slots.
	acknowledged atomic.Int64
	// written counts writes to each eighth of the slots.
	written [8]atomic.Int64
	// clusterDown counts CLUSTERDOWN replies, including those after which go-redis retries.
	clusterDown atomic.Int64

	mutex   sync.Mutex // guards the fields below
	history []linearizability.Operation
	newKeys []string
	// errors counts the errors of the cluster client by kind.
	errors map[string]int
}

const (
	// defaultTimeout is go-redis's default read timeout.
	defaultTimeout = 3 * time.Second
	// shortTimeout lets clients send more commands while nodes are unreachable.
	shortTimeout = time.Second
)

// startClients starts the workload.
func startClients(c *cluster, timeout time.Duration) *clients {
	c.t.Helper()
	var addresses []string
	for _, n := range c.nodes {
		addresses = append(addresses, addressOf(n.host))
	}
	return startClientsAt(c.t, addresses, "", timeout)
}

func startClientsAt(t *testing.T, addresses []string, password string, timeout time.Duration) *clients {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	u := &clients{t: t, began: time.Now(), stop: stop, errors: map[string]int{}, readers: map[string]context.CancelFunc{}}
	u.connect(addresses, password, timeout)
	for number := range writers {
		u.running.Go(func() { u.write(ctx, number) })
	}
	u.addReader = func(address string) context.CancelFunc {
		ctx, stop := context.WithCancel(ctx)
		client := writers + len(u.readers)
		u.running.Go(func() { u.readFrom(ctx, client, address, password) })
		return stop
	}
	for _, address := range addresses {
		u.readers[address] = u.addReader(address)
	}
	u.t.Cleanup(u.end)
	return u
}

// moveReader makes a reader follow its node to a new address. A new node has no old one.
func (u *clients) moveReader(from, to string) {
	if stop := u.readers[from]; stop != nil {
		stop()
	}
	u.readers[to] = u.addReader(to)
}

// connect creates the cluster client.
func (u *clients) connect(addresses []string, password string, timeout time.Duration) {
	u.cluster = redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: addresses, Password: password, DialTimeout: 500 * time.Millisecond, ReadTimeout: timeout, NewClient: u.newClient,
	})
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

// hotKey draws a key from a client's own source.
func (u *clients) hotKey(source *rand.Rand) string { return u.key("hot", source.IntN(hotKeys)) }

func (u *clients) write(ctx context.Context, client int) {
	source := rand.New(rand.NewPCG(uint64(client), 0))
	for number := 0; ctx.Err() == nil; number++ {
		value := fmt.Sprintf("%d.%d", client, number)
		switch {
		case number%2 == 0:
			u.do(ctx, u.cluster, client, "GET", u.hotKey(source))
		case number%newEvery == 1:
			key := u.key("new", value)
			u.mutex.Lock()
			u.newKeys = append(u.newKeys, key)
			u.mutex.Unlock()
			u.do(ctx, u.cluster, client, "SET", key, value)
		default:
			u.do(ctx, u.cluster, client, "SET", u.hotKey(source), value)
		}
		sleep(ctx, thinkTime)
	}
}

// readFrom reads from one node. Its long timeout lets it get replies from a paused node.
func (u *clients) readFrom(ctx context.Context, client int, address, password string) {
	direct := u.newClient(&redis.Options{Addr: address, Password: password, MaxRetries: -1, DialTimeout: 500 * time.Millisecond,
		ReadTimeout: time.Minute, PoolSize: 1})
	defer direct.Close()
	context.AfterFunc(ctx, func() { direct.Close() })
	source := rand.New(rand.NewPCG(uint64(client), 0))
	for ctx.Err() == nil {
		u.do(ctx, direct, client, "GET", u.hotKey(source))
		sleep(ctx, 5*thinkTime)
	}
}

func sleep(ctx context.Context, pause time.Duration) {
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	}
}

// do sends a command and records the result.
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
	if err == nil && args[0] == "SET" {
		u.written[int(slots.Of([]byte(args[1])))*len(u.written)/slots.Count].Add(1)
	}
	switch {
	case err == nil && args[0] == "SET" && slots.Of([]byte(args[1])) < slots.Count/2:
		u.acknowledged.Add(1)
	case operation.Outcome != linearizability.OK && ctx.Err() == nil && through == redis.Cmdable(u.cluster):
		u.errors[kind(err)]++
		u.cluster.ReloadState(ctx) // as go-redis does before a retry
	}
	return err
}

// outcome converts the result of a command for the linearizability checker.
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

// kind classifies an error.
func kind(err error) string {
	if reply := redis.Error(nil); errors.As(err, &reply) {
		word, _, _ := strings.Cut(reply.Error(), " ")
		return word
	}
	if errors.As(err, new(noReply)) {
		return "no reply"
	}
	return "no connection"
}

// check stops the clients, reads every key once more so that lost writes show, and checks the
// history for linearizability.
func (u *clients) check() linearizability.Report {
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
	u.t.Logf("%d commands; errors: %v", len(u.history), u.errors)
	return linearizability.Check(linearizability.Resolve(u.history, observedWrites(u.history)), linearizability.Options{})
}

// failoverErrors are the errors that clients may see during a failover. They include MOVED, because
// nodes redirect to the failed primary until it is replaced.
var failoverErrors = []string{"no reply", "no connection", "CLUSTERDOWN", "LOADING", "MOVED"}

// expectErrors fails the test if the cluster client saw any other kind of error.
func (u *clients) expectErrors(kinds ...string) {
	u.t.Helper()
	u.mutex.Lock()
	defer u.mutex.Unlock()
	for kind, count := range u.errors {
		if !slices.Contains(kinds, kind) {
			u.t.Errorf("clients had %d errors of kind %s", count, kind)
		}
	}
}

// expectLinearizable is like expectErrors, and also checks that the history is linearizable.
func (u *clients) expectLinearizable(kinds ...string) {
	u.t.Helper()
	u.expectErrors(kinds...)
	if report := u.check(); report.Verdict != linearizability.Legal {
		u.t.Error(report.String())
	}
}

// observedWrites reports which writes without a reply took effect, and by when. Every value is
// unique, so a read of it proves the write. A write that no client read can be ignored.
func observedWrites(history []linearizability.Operation) linearizability.Log {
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

// newClient returns a single-node client that never retries a command with an unknown outcome. By
// default go-redis does, which can apply a write twice.
func (u *clients) newClient(options *redis.Options) *redis.Client {
	client := redis.NewClient(options)
	client.AddHook(noRetry{&u.clusterDown})
	return client
}

// noReply is the error of a command that may have been executed.
type noReply struct{ cause string }

func (e noReply) Error() string { return "no reply: " + e.cause }

// noRetry is a hook that turns errors with an unknown outcome into noReply. It also counts
// CLUSTERDOWN replies.
type noRetry struct{ clusterDown *atomic.Int64 }

func (noRetry) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h noRetry) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		err := next(ctx, command)
		if redis.HasErrorPrefix(err, "CLUSTERDOWN") {
			h.clusterDown.Add(1)
		}
		return classify(err)
	}
}

func (noRetry) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, commands []redis.Cmder) error { return classify(next(ctx, commands)) }
}

// classify returns noReply unless err shows that the command was rejected or never sent.
func classify(err error) error {
	dialed := (*net.OpError)(nil)
	switch {
	case err == nil, errors.As(err, new(redis.Error)), errors.As(err, &dialed) && dialed.Op == "dial":
		return err
	}
	return noReply{err.Error()}
}

// discardLogger drops go-redis's messages about nodes that tests kill.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}
