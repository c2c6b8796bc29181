package embertest_test

import (
	"testing"

	"github.com/ember-cluster/ember/embertest"
	"github.com/redis/go-redis/v9"
)

func TestStandalone(t *testing.T) {
	options := embertest.Options{Standalone: true, Replicas: 2, Settings: map[string]string{"databases": "32"}}
	test := func(t *testing.T, c *embertest.Cluster) {
		db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: c.Addrs(), Dialer: c.Dial, DB: 20})
		defer db.Close()
		if err := db.MSet(t.Context(), "a", 1, "b", 2).Err(); err != nil {
			t.Fatal(err)
		}
		c.Failover("")
		if count, err := db.Del(t.Context(), "a", "b").Result(); count != 2 || err != nil {
			t.Errorf("after the failover, DEL returns %d, %v", count, err)
		}
	}
	t.Run("real", func(t *testing.T) { test(t, embertest.Start(t, options)) })
	t.Run("simulated", func(t *testing.T) {
		embertest.Run(t, options, func(t *testing.T, s *embertest.Sim) { test(t, s.Cluster) })
	})
}
