package redishost_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/hosts/redishost"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/redis/go-redis/v9"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestSyncedKeysAreLinearizable(t *testing.T) {
	// A retry could apply a write twice. Only standalone mode has a database 1.
	connect := func() *redis.Client {
		return redis.NewClient(&redis.Options{Addr: "redis:6379", DB: 1, MaxRetries: -1, DialerRetries: 1})
	}
	get := func(key string) (string, error) {
		db := connect()
		defer db.Close()
		value, err := db.Get(t.Context(), key).Result()
		if errors.Is(err, redis.Nil) {
			return "", nil
		}
		return value, err
	}
	put := func(key, value string) error {
		db := connect()
		defer db.Close()
		return db.Set(t.Context(), key, value, 0).Err()
	}
	test := goroutines.Test{
		Hosts:   []goroutines.Host{redishost.New("redis", "appendfsync always")},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 20}},
	}
	test.UseStore(get, put)
	goroutines.Run(t, test)
}

// A service must meet the loss that Redis would cause, although Ember's own default syncs each write.
func TestDefaultLosesTheLastSecondInAPowerLoss(t *testing.T) {
	const writes = 10
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{redishost.New("redis")}, Faults: sim.FaultMix{}, Duration: 10 * time.Second, Clients: 1,
		Client: func(<-chan []string) {
			db := redis.NewClient(&redis.Options{Addr: "redis:6379", DialerRetryTimeout: 10 * time.Millisecond})
			defer db.Close()
			if err := db.Set(t.Context(), "old", "value", 0).Err(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2500 * time.Millisecond) //nolint:forbidigo // virtual time, in which the server syncs twice
			for range writes {
				if err := db.Incr(t.Context(), "recent").Err(); err != nil {
					t.Fatal(err)
				}
			}
			goroutines.Inject(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"redis"}, For: time.Second})
			time.Sleep(5 * time.Second) //nolint:forbidigo // virtual time, in which the host boots again
			if err := db.Get(t.Context(), "old").Err(); err != nil {
				t.Errorf("a write from before the last second: %v", err)
			}
			kept, err := db.Get(t.Context(), "recent").Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				t.Fatal(err)
			}
			if kept < writes {
				goroutines.Mark("a write is lost")
			}
		},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 8}, Marks: []string{"a write is lost"}},
	})
}

// A silent start would put requests without a reply into reports, with no fault to explain them.
func TestServerAnswersFromTheStart(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{redishost.New("redis")}, Faults: sim.FaultMix{}, Duration: time.Second, Clients: 1,
		Client: func(<-chan []string) {
			began := time.Now()
			db := redis.NewClient(&redis.Options{Addr: "redis:6379", DialerRetryTimeout: 10 * time.Millisecond})
			defer db.Close()
			err := db.Set(t.Context(), "key", "value", 0).Err()
			if took := time.Since(began); err != nil || took > 200*time.Millisecond {
				t.Errorf("the first write returned %v after %v", err, took)
			}
		},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 3}},
	})
}
