//go:build unix

package realnodetest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// peersVariable names the directory in which .ci/run has installed the newest Redis and Valkey.
const peersVariable = "EMBER_PEERS"

// peer is another server with which Ember exchanges data.
type peer struct {
	name, program string
	// format is the value of rdb-format with which it can read everything.
	format string
}

// old reports whether the server lacks field expiry and the active times of consumers.
func (p peer) old() bool { return p.format == "redis-7.0" }

// forEachPeer runs a test with the server in the PATH, and with the newest Redis and Valkey.
func forEachPeer(t *testing.T, test func(*testing.T, peer)) {
	longtest.External(t)
	t.Parallel()
	dir := cmp.Or(os.Getenv(peersVariable), "$"+peersVariable) // unset, it appears in the message
	for _, p := range []peer{
		{"installed", "redis-server", "redis-7.0"},
		{"redis", dir + "/redis/bin/redis-server", "redis-7.4"},
		{"valkey", dir + "/valkey/bin/valkey-server", "valkey-9"},
	} {
		t.Run(p.name, func(t *testing.T) {
			longtest.External(t, p.program)
			test(t, p)
		})
	}
}

// fill writes keys of all types, with all the details that the server has.
func (p peer) fill(t *testing.T, c *servertest.Client) {
	fillAllTypes(c)
	commands := []string{
		"XGROUP CREATECONSUMER stream group idle", "XREADGROUP GROUP group consumer STREAMS stream 999", "XGROUP CREATE empty group 0 MKSTREAM",
		"PFADD counter a b c", "PFCOUNT counter", "GEOADD places 13.4 52.5 berlin", "SETBIT bits 1000 1",
	}
	if !p.old() {
		commands = append(commands, "HEXPIRE hash:texts:20 1000 FIELDS 1 0", "HSETEX hash:numbers:3000 EX 1000 FIELDS 1 a b", "HSETEX fleeting EX 1000 FIELDS 2 a b c d")
	}
	callAll(t, c, commands...)
}

// wordsOf returns the elements of an array reply.
func wordsOf(t *testing.T, c *servertest.Client, args ...string) (words []string) {
	t.Helper()
	c.Command(args...)
	reply, err := c.Reply()
	if err != nil || reply.IsError() {
		t.Fatalf("%q: %s %v", args, reply.Str, err)
	}
	for _, element := range reply.Array {
		words = append(words, servertest.FormatReply(element))
	}
	return words
}

// contentsOf describes each key of a server, without digests, which differ between versions.
func (p peer) contentsOf(t *testing.T, c *servertest.Client) map[string]string {
	t.Helper()
	contents := map[string]string{}
	for _, key := range wordsOf(t, c, "KEYS", "*") {
		var words []string
		switch c.Call("TYPE", key) {
		case "string":
			words = wordsOf(t, c, "MGET", key)
		case "list":
			words = wordsOf(t, c, "LRANGE", key, "0", "-1")
		case "set":
			words = slices.Sorted(slices.Values(wordsOf(t, c, "SMEMBERS", key)))
		case "zset":
			words = append(wordsOf(t, c, "ZRANGE", key, "0", "-1"), c.Call("ZCOUNT", key, "1.5", "100"))
		case "hash":
			fields := slices.Sorted(slices.Values(wordsOf(t, c, "HKEYS", key)))
			if words = append(wordsOf(t, c, append([]string{"HMGET", key}, fields...)...), fields...); !p.old() {
				words = append(words, c.Call(append([]string{"HPEXPIRETIME", key, "FIELDS", fmt.Sprint(len(fields))}, fields...)...))
			}
		default:
			words = append(wordsOf(t, c, "XRANGE", key, "-", "+"), c.Call("XINFO", "GROUPS", key), c.Call("XPENDING", key, "group"))
		}
		contents[key] = fmt.Sprint(c.Call("PEXPIRETIME", key), words)
	}
	return contents
}

func (p peer) expectContents(t *testing.T, c *servertest.Client, want map[string]string, where string) {
	t.Helper()
	got := p.contentsOf(t, c)
	for key, value := range want {
		if got[key] != value {
			t.Errorf("%s: %s is …%s, want …%s", where, key, got[key][max(len(got[key])-200, 0):], value[max(len(value)-200, 0):])
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s: %d keys, want %d", where, len(got), len(want))
	}
}

// copyKeys copies all keys with DUMP and RESTORE.
func copyKeys(t *testing.T, from, to *servertest.Client) {
	t.Helper()
	to.Expect("OK", "FLUSHALL")
	for _, key := range wordsOf(t, from, "KEYS", "*") {
		to.Expect("OK", "RESTORE", key, strings.Replace(from.Call("PEXPIRETIME", key), "-1", "0", 1), from.Call("DUMP", key), "ABSTTL")
	}
}

var neverActive = regexp.MustCompile(`idle.*inactive.-1`)

// Files and payloads go from each server to Ember, and back.
func TestPeersExchangeFilesAndPayloads(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		source := t.TempDir()
		r, _ := startServerIn(t, p.program, source)
		p.fill(t, r)
		r.Expect("OK", "SAVE")
		dir := copyOf(t, source) // a node does not save over the dump of a running server
		want := p.contentsOf(t, r)
		_, c := startAndDial(t, dir, "--cluster-init", "--rdb-format", p.format)
		p.expectContents(t, c, want, "its file")
		copyKeys(t, r, c)
		p.expectContents(t, c, want, "its payloads")
		copyKeys(t, c, r)
		p.expectContents(t, r, want, "Ember's payloads")

		c.Expect("OK", "SAVE")
		exported := t.TempDir()
		subcommandOutput(t, "export-rdb", "--dir", dir, "--format", p.format, filepath.Join(exported, "dump.rdb"))
		for _, dir := range []string{dir, exported} {
			loaded, _ := startServerIn(t, p.program, dir)
			p.expectContents(t, loaded, want, "Ember's file")
			if consumers := loaded.Call("XINFO", "CONSUMERS", "stream", "group"); !p.old() && !neverActive.MatchString(consumers) {
				t.Errorf("the active times are lost: %s", consumers)
			}
		}
		c.Expect("OK", "CONFIG", "SET", "rdb-format", "redis-7.0")
		r.Expect("OK", "RESTORE", "stream", "0", c.Call("DUMP", "stream"), "REPLACE")

		if p.name == "redis" {
			callAll(t, r, "XNACK stream group FAIL IDS 2 3-1 2-1", "XADD stream IDMP producer message * field value")
			c.Expect("OK", "RESTORE", "stream", "0", r.Call("DUMP", "stream"), "REPLACE")
			c.Expect(r.Call("XPENDING", "stream", "group"), "XPENDING", "stream", "group")
			if got := c.Call(strings.Fields("XREADGROUP GROUP group other COUNT 1 CLAIM 100000000 STREAMS stream >")...); !strings.HasPrefix(got, "stream 3-1 ") {
				t.Errorf("the entry that was released first is not claimed first: %s", got)
			}
		}
	})
}

// A node loads the AOF and not the older dump, once, and says so.
func TestPeersAOFIsLoaded(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		for _, preamble := range []string{"yes", "no"} {
			dir := t.TempDir()
			// Under everysec, Redis replies without writing while an fsync runs, so the kill could
			// lose commands.
			r, server := startServerIn(t, p.program, dir, "--appendonly", "yes", "--appendfsync", "no",
				"--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes")
			callAll(t, r, "SET stale 1", "SAVE", "DEL stale")
			p.fill(t, r)
			callAll(t, r, "BGREWRITEAOF")
			servertest.Await(t, "the AOF is rewritten", func() bool { return r.InfoField("persistence", "aof_rewrite_in_progress") == "0" })
			callAll(t, r, "MULTI", "MSET a 1 b 2", "RENAME a c", "EXEC", "INCRBYFLOAT b 0.5", "SETEX timed 1000 x", "SPOP set:texts:200 5",
				"SUNIONSTORE union set:texts:20 set:long:20", "BLMOVE list:texts:200 moved LEFT RIGHT 0", "SORT list:numbers:20 STORE sorted", "PFCOUNT counter",
				"XADD stream MAXLEN ~ 900 * a b", "XREADGROUP GROUP group second COUNT 3 STREAMS stream >", "XAUTOCLAIM stream group second 0 40-0 COUNT 2",
				"SELECT 1", "SET visitor 1", "MOVE visitor 0", "SELECT 0", "EVAL redis.call('SET','scripted',1) 0")
			r.Expect("one", "FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', function() return 1 end)")
			callAll(t, r, "MULTI", "SET torn 1", "DEL b", "EXEC", "PING")
			_ = server.Process.Kill() // Wait reports it
			_ = server.Wait()
			files, _ := filepath.Glob(filepath.Join(dir, "appendonlydir", "*.incr.aof"))
			last, _ := os.Stat(files[len(files)-1])
			if err := os.Truncate(files[len(files)-1], last.Size()-3); err != nil {
				t.Fatal(err)
			}

			node, c := startAndDial(t, dir, "--cluster-init")
			// an AOF omits some details of groups
			r, _ = startServerIn(t, p.program, dir, "--appendonly", "yes")
			p.expectContents(t, c, p.contentsOf(t, r), "preamble "+preamble)
			c.Expect("1", "FCALL", "one", "0")
			node.AwaitLog("not loading dump.rdb, because the AOF takes precedence")
			node.AwaitLog("ignoring an incomplete command or transaction")
			c.Expect("1", "DEL", "b")
			node.Kill()
			node, c = startAndDial(t, dir)
			c.Expect("0", "EXISTS", "b")
			node.AwaitLog("not loading appendonly.aof.manifest, because this node has a data log")
		}
	})
}

// shakeConfiguration returns a configuration of RedisShake from the manual, with other addresses.
func shakeConfiguration(t *testing.T, number int, addresses ...string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/store/migrating.md")
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(strings.Split(string(page), "```toml\n")[number], "```")
	return strings.NewReplacer(addresses...).Replace(text)
}

// The configurations in docs/store/migrating.md move the keys of a live Redis to a cluster, and
// back.
func TestRedisShake(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-shake", "redis-server")
	p, nodes := peer{format: "redis-7.0"}, nodetest.StartSteadyCluster(t, 3, "--notify-keyspace-events", "AE")
	source, _ := startServerIn(t, "redis-server", t.TempDir(), "--repl-diskless-sync-delay", "0")
	back, _ := startServerIn(t, "redis-server", t.TempDir())
	p.fill(t, source)
	// RedisShake shifts expiry times, and rebuilds groups only approximately.
	callAll(t, source, "PERSIST ends", "PERSIST list:texts:20", "XGROUP DESTROY stream group", "DEL empty")
	run := func(number int, redis *servertest.Client) *exec.Cmd {
		command := exec.Command("redis-shake", servertest.WriteConfig(t, shakeConfiguration(t, number,
			"redis.example:6379", redis.Conn.RemoteAddr().String(), "ember.example:7000", nodes[0].Address())))
		command.Dir = t.TempDir()
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = command.Process.Kill(), command.Wait() })
		return command
	}
	key, c := keyOf(t, 0, 3), servertest.Dial(t, nodes[0].Address())
	forward := run(1, source)
	servertest.Await(t, "RedisShake follows Redis", func() bool { return strings.Contains(source.Call("INFO", "replication"), "state=online") })
	source.Expect("OK", "SET", key, "live")
	want := p.contentsOf(t, source)
	servertest.Await(t, "the cluster has all keys", func() bool {
		return c.Call("GET", key) == "live" && strings.HasPrefix(clusterDigest(t, nodes...), fmt.Sprint(len(want), " keys"))
	})
	_ = forward.Process.Kill()

	run(2, back)
	servertest.Await(t, "Redis has all keys", func() bool { return back.Call("DBSIZE") == fmt.Sprint(len(want)) })
	p.expectContents(t, back, want, "there and back")
	c.Expect("1", "DEL", key)
	servertest.Await(t, "Redis follows the cluster", func() bool { return back.Call("EXISTS", key) == "0" })
}
