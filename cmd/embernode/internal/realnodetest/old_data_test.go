package realnodetest

import (
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// Each fixture is a data directory with keys of every type, and each digest is what DEBUG DIGEST
// returned in the build that wrote it. The second start reads what the first one appended. Release
// 967e382 kept no keys on disk; internal/server tests its node logs.
func TestDataOfEarlierReleasesOpens(t *testing.T) {
	t.Parallel()
	for _, fixture := range []struct{ dir, digest, keys string }{
		// Written by 2ccc692, before range removals from sorted sets had their own mutation.
		{"format-1/data", "83284fb8f42a2fc62815de529c43b3803b97aeda", "9"},
		// Written by d261056 over two boots, with a log rewrite between them.
		{"d261056", "6557fc1cfb0e7e46e6839a1247efbd6eab6c4f14", "23"},
	} {
		t.Run(fixture.dir, func(t *testing.T) {
			dir := servertest.CopyDirectory(t, fixture.dir)
			for range 2 {
				p, c := startAndDial(t, dir, "--appendonly", "yes")
				c.Expect(fixture.digest, "DEBUG", "DIGEST")
				c.Expect(fixture.keys, "DBSIZE")
				c.Expect("0", "ZREMRANGEBYRANK", "{t}scores", "0", "-1000")
				if fixture.dir == "d261056" {
					c.Expect("cac0a39bc9861574e9a91dcec2ef552397f50262", "CLUSTER", "MYID")
					c.Expect("hello", "FCALL", "hello", "0")
					c.Expect("4102444800000", "PEXPIRETIME", "{t}ttl")
					c.Expect("4102444800000", "HPEXPIRETIME", "{t}hash2", "FIELDS", "1", "g")
				}
				p.Stop(syscall.SIGTERM)
			}
		})
	}
}
