package embertest_test

import (
	"testing"

	"github.com/ember-cluster/ember/embertest"
	"github.com/redis/go-redis/v9"
)

var standalone = embertest.Options{Standalone: true, Replicas: 2, Settings: map[string]string{"databases": "32"}}

func TestStandaloneWithSentinelClient(t *testing.T) {
	t.Parallel()
	c := embertest.Start(t, standalone)
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: c.Addrs(), DB: 20})
	defer db.Close()
	if err := db.MSet(t.Context(), "a", 1, "b", 2).Err(); err != nil {
		t.Fatal(err)
	}
	c.Failover("")
	if count, err := db.Del(t.Context(), "a", "b").Result(); count != 2 || err != nil {
		t.Errorf("after the failover, DEL returns %d, %v", count, err)
	}
}

func TestStandaloneSimulated(t *testing.T) {
	embertest.Run(t, standalone, func(t *testing.T, c *embertest.Sim) {
		c.Failover("")
		db := redis.NewClient(&redis.Options{Addr: c.Primary(""), Dialer: c.Dial, DB: 20})
		defer db.Close()
		if err := db.MSet(t.Context(), "a", 1, "b", 2).Err(); err != nil {
			t.Error(err)
		}
	})
}
