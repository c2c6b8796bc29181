package clients

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// rueidisClient connects to a node.
func rueidisClient(t *testing.T, p *nodetest.Process) rueidis.Client {
	t.Helper()
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{p.Address()}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// TestRueidis follows the client's documentation: automatic pipelining, and transactions on a
// dedicated connection.
func TestRueidis(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		ctx := t.Context()
		client := rueidisClient(t, nodetest.StartWithAllSlots(t, "--loop", loop))
		var commands []rueidis.Completed
		for i := range 200 {
			commands = append(commands, client.B().Set().Key(fmt.Sprint("key:", i)).Value(fmt.Sprint(i)).Build())
		}
		for _, result := range client.DoMulti(ctx, commands...) {
			if err := result.Error(); err != nil {
				t.Fatal(err)
			}
		}
		values, err := rueidis.MGet(client, ctx, []string{"key:1", "key:2", "key:199"})
		if err != nil {
			t.Fatal(err)
		}
		for key, want := range map[string]string{"key:1": "1", "key:2": "2", "key:199": "199"} {
			value := values[key]
			if got, err := value.ToString(); got != want || err != nil {
				t.Errorf("%s: %q, %v", key, got, err)
			}
		}
		if err := client.Dedicated(func(c rueidis.DedicatedClient) error { return swap(ctx, c) }); err != nil {
			t.Errorf("a transaction: %v", err)
		}
		if got, err := client.Do(ctx, client.B().Get().Key("{t}a").Build()).ToString(); got != "swapped" || err != nil {
			t.Errorf("after it: %q, %v", got, err)
		}
	})
}

// swap changes a watched key in a transaction.
func swap(ctx context.Context, c rueidis.DedicatedClient) error {
	if err := c.Do(ctx, c.B().Watch().Key("{t}a").Build()).Error(); err != nil {
		return err
	}
	results := c.DoMulti(ctx, c.B().Multi().Build(), c.B().Set().Key("{t}a").Value("swapped").Build(), c.B().Exec().Build())
	return results[2].Error()
}

// The node invalidates the client's cache after every write, and the next value is cached again.
func TestRueidisClientSideCaching(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		ctx := t.Context()
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		client := rueidisClient(t, p)
		writer := servertest.Dial(t, p.Address())
		read := func() (string, bool) {
			result := client.DoCache(ctx, client.B().Get().Key("key").Cache(), time.Minute)
			value, err := result.ToString()
			if err != nil {
				t.Fatal(err)
			}
			return value, result.IsCacheHit()
		}
		for i := range 20 {
			want := fmt.Sprint("value:", i)
			writer.Expect("OK", "SET", "key", want)
			servertest.Await(t, "the new value is read", func() bool { value, _ := read(); return value == want })
			if value, hit := read(); value != want || !hit {
				t.Fatalf("a second time: %q, from the cache: %v", value, hit)
			}
		}
	})
}

// Subscribers of a channel, a pattern and a sharded channel each receive a message.
func TestRueidisPubSub(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		ctx := t.Context()
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		client := rueidisClient(t, p)
		writer := servertest.Dial(t, p.Address())
		for _, test := range []struct {
			subscribe, unsubscribe rueidis.Completed
			publish                []string
		}{
			{
				client.B().Subscribe().Channel("news").Build(), client.B().Unsubscribe().Channel("news").Build(),
				[]string{"PUBLISH", "news", "hello"},
			},
			{
				client.B().Psubscribe().Pattern("ne*").Build(), client.B().Punsubscribe().Pattern("ne*").Build(),
				[]string{"PUBLISH", "news", "hello"},
			},
			{
				client.B().Ssubscribe().Channel("shard").Build(), client.B().Sunsubscribe().Channel("shard").Build(),
				[]string{"SPUBLISH", "shard", "hello"},
			},
		} {
			received, ended := make(chan rueidis.PubSubMessage, 1), make(chan error)
			go func() {
				ended <- client.Receive(ctx, test.subscribe, func(m rueidis.PubSubMessage) { received <- m })
			}()
			servertest.Await(t, "the subscription is active", func() bool { return writer.Call(test.publish...) == "1" })
			if m := <-received; m.Message != "hello" || m.Channel != test.publish[1] {
				t.Errorf("%v: %+v", test.publish, m)
			}
			if err := client.Do(ctx, test.unsubscribe).Error(); err != nil {
				t.Error(err)
			}
			if err := <-ended; err != nil {
				t.Errorf("the subscriber ended with %v", err)
			}
			writer.Expect("0", test.publish...)
		}
	})
}
