package redishost_test

import (
	"errors"
	"testing"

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
