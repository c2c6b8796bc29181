package clients

import (
	"testing"
	"time"

	"github.com/go-redis/cache/v9"
	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// These tests run the main examples of popular libraries against a cluster.

// connect starts a cluster of three nodes, and returns a client of it.
func connect(t *testing.T) *redis.ClusterClient {
	t.Helper()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodetest.StartSteadyCluster(t, 3)[0].Address()}})
	t.Cleanup(func() { client.Close() })
	return client
}

func TestRedsyncMutualExclusion(t *testing.T) {
	t.Parallel()
	locks, name := redsync.New(goredis.NewPool(connect(t))), "mutex"
	mine, other := locks.NewMutex(name), locks.NewMutex(name, redsync.WithTries(1))
	if err := mine.Lock(); err != nil {
		t.Fatal(err)
	}
	if err := other.Lock(); err == nil {
		t.Error("two clients hold the mutex")
	}
	if ok, err := mine.Extend(); !ok || err != nil {
		t.Errorf("extended: %t, %v", ok, err)
	}
	if ok, err := mine.Unlock(); !ok || err != nil {
		t.Errorf("unlocked: %t, %v", ok, err)
	}
	if err := other.Lock(); err != nil {
		t.Errorf("cannot lock the released mutex: %v", err)
	}
}

func TestRedisRateEnforcesLimit(t *testing.T) {
	t.Parallel()
	limiter, name, allowed := redis_rate.NewLimiter(connect(t)), "project", 0
	for range 15 {
		result, err := limiter.Allow(t.Context(), name, redis_rate.PerHour(10))
		if err != nil {
			t.Fatal(err)
		}
		allowed += result.Allowed
	}
	if allowed != 10 {
		t.Errorf("%d requests were allowed, not 10", allowed)
	}
}

func TestCacheComputesAValueOnce(t *testing.T) {
	t.Parallel()
	values, key, computed := cache.New(&cache.Options{Redis: connect(t)}), "cached", 0
	for range 3 {
		var value string
		err := values.Once(&cache.Item{Ctx: t.Context(), Key: key, Value: &value, TTL: time.Minute, Do: func(*cache.Item) (any, error) {
			computed++
			return "value", nil
		}})
		if err != nil || value != "value" {
			t.Fatalf("%q, %v", value, err)
		}
	}
	if computed != 1 {
		t.Errorf("the value was computed %d times", computed)
	}
}
