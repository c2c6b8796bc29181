package main

import (
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestDataOfEarlierReleasesOpen starts a node on a log of keys of all types, which the program of commit 2ccc692 has left: before ranges of sorted sets had
// an effect of their own. The digest is the one that DEBUG DIGEST gave there. A second start reads what the first has left.
func TestDataOfEarlierReleasesOpen(t *testing.T) {
	const digest, keys = "83284fb8f42a2fc62815de529c43b3803b97aeda", 9
	dir := servertest.CopyDirectory(t, "format-1/data")
	for range 2 {
		p := start(t, dir, "--appendonly", "yes")
		client := redis.NewClient(&redis.Options{Addr: p.address()})
		got, err := client.Do(t.Context(), "DEBUG", "DIGEST").Text()
		if err != nil || got != digest {
			t.Errorf("the digest is %s, %v; want %s", got, err, digest)
		}
		if size, err := client.DBSize(t.Context()).Result(); err != nil || size != keys {
			t.Errorf("%d keys, %v; want %d", size, err, keys)
		}
		if err := client.ZRemRangeByRank(t.Context(), "{t}scores", 0, -1000).Err(); err != nil { // which removes none
			t.Error(err)
		}
		client.Close()
		p.stop(syscall.SIGTERM)
	}
}
