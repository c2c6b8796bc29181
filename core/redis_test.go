package core

import (
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// startRedis starts a single-node Redis cluster for the duration of the test, and returns its
// address.
func startRedis(t *testing.T) (address string) {
	t.Helper()
	longtest.External(t, "redis-server")
	port := strconv.Itoa(servertest.FreePorts(t, 1)[0])
	process := exec.Command("redis-server", "--port", port, "--bind", "127.0.0.1", "--dir", t.TempDir(), "--cluster-enabled", "yes",
		"--save", "", "--enable-debug-command", "yes", "--proto-max-bulk-len", "1mb")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Process.Kill()
		process.Wait()
	})
	return "127.0.0.1:" + port
}

// serverPair is a node and a Redis server that get the same commands.
type serverPair struct {
	t       testing.TB
	address string
	node    *nodeClients
	// nodeID and redisID replace the word MYID in a command.
	nodeID, redisID string
	redis           map[int]net.Conn
	unread          map[int]string
	started         time.Time
}

func newServerPair(t *testing.T) *serverPair {
	r := &serverPair{t: t, address: startRedis(t)}
	r.reset(t)
	r.redisDo(0, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	r.awaitRedis()
	return r
}

// redisTimeout ends the wait for a Redis that does not start or does not reply.
const redisTimeout = time.Minute

// awaitRedis waits until the Redis server serves all slots.
func (r *serverPair) awaitRedis() {
	for begun := time.Now(); !strings.Contains(r.redisDo(0, "CLUSTER", "INFO"), "cluster_state:ok"); {
		if time.Since(begun) > redisTimeout {
			r.t.Fatal("Redis does not serve its slots")
		}
		time.Sleep(20 * time.Millisecond) //nolint:forbidigo // polls a real server
	}
}

// reset restores the initial state: new connections, no data, and the original settings.
func (r *serverPair) reset(t testing.TB) {
	r.t = t
	for _, connection := range r.redis {
		connection.Close()
	}
	r.redis, r.unread = map[int]net.Conn{}, map[int]string{}
	options := testOptions()
	changed := options.settings()
	changed.MaxBulk = 1 << 20
	options.Settings = &changed
	options.Parameters = []settings.Parameter{{Name: "cluster-enabled", Value: "yes"}, {Name: "port", Value: "7000"}}
	options.Elapsed = func() time.Duration { return time.Since(r.started) }
	r.started = time.Now()
	r.node = &nodeClients{harness: openHarness(t, options)}
	r.nodeID = r.node.node.ID().String()
	r.redisID = hexID.FindString(r.redisDo(0, "CLUSTER", "MYID"))
	r.redisDo(0, "FLUSHALL")
	r.redisDo(0, "CONFIG", "RESETSTAT")
	r.redisDo(0, "SLOWLOG", "RESET")
}

func (r *serverPair) redisDo(client int, words ...string) string {
	r.sendRedis(client, request(words...))
	return r.readRedis(client, 1)
}

func (r *serverPair) sendRedis(client int, bytes string) {
	if r.redis[client] == nil {
		for begun := time.Now(); ; {
			connection, err := net.Dial("tcp", r.address)
			if err == nil {
				r.redis[client] = connection
				break
			}
			if time.Since(begun) > redisTimeout {
				r.t.Fatalf("Redis has not started: %v", err)
			}
			time.Sleep(10 * time.Millisecond) //nolint:forbidigo // the server has just been started
		}
	}
	r.redis[client].Write([]byte(bytes))
}

// readRedis reads count replies, or whatever has arrived by a timeout.
func (r *serverPair) readRedis(client, count int) string {
	got := ""
	r.redis[client].SetReadDeadline(time.Now().Add(redisTimeout))
	chunk := make([]byte, 64<<10)
	for count > 0 {
		if size := replySize(r.unread[client]); size > 0 {
			got += r.unread[client][:size]
			r.unread[client] = r.unread[client][size:]
			count--
			continue
		}
		n, err := r.redis[client].Read(chunk)
		r.unread[client] += string(chunk[:n])
		if err != nil && n == 0 {
			if timeout, ok := err.(net.Error); !ok || !timeout.Timeout() {
				r.redis[client].Close()
				delete(r.redis, client)
				return got + "(closed)"
			}
			return got + r.unread[client]
		}
	}
	return got
}

// replySize returns the size of the first reply, 0 if it is not complete.
func replySize(text string) int {
	_, size, err := resp.ReadValue([]byte(text), resp.ReplyLimits{})
	if err != nil {
		return len(text)
	}
	return size
}

// both sends a command to both servers and returns their replies.
func (r *serverPair) both(client int, words ...string) (node, redis string) {
	now := time.Now()
	r.node.clock.Wall = now.UnixMilli()
	r.node.clock.Now = max(r.node.clock.Now, now.Sub(r.started)+time.Second)
	r.node.send(client, request(replaceWord(words, "MYID", r.nodeID)...))
	r.node.persist()
	node = r.node.received(client)
	count := 0
	for rest, closed := strings.CutSuffix(node, "(closed)"); rest != "" || closed; count++ {
		if rest == "" {
			count++ // also read the end of the connection
			break
		}
		rest = rest[replySize(rest):]
	}
	r.sendRedis(client, request(replaceWord(words, "MYID", r.redisID)...))
	return node, r.readRedis(client, count)
}

func replaceWord(words []string, old, replacement string) []string {
	replaced := slices.Clone(words)
	for i, word := range words {
		if word == old {
			replaced[i] = replacement
		}
	}
	return replaced
}

// comparison reports whether two replies match in the relevant respects.
type comparison func(node, redis string) bool

var hexID = regexp.MustCompile("[0-9a-f]{40}")

var digits = regexp.MustCompile(`[0-9]+(\.[0-9]+)?`)

var comparisons = map[string]comparison{
	"": func(node, redis string) bool { return node == redis },
	// Redis 7.0 prints coordinates with 17 decimals, and later releases with the fewest digits.
	"coordinates": sameDistances,
	"digits": func(node, redis string) bool {
		return digits.ReplaceAllString(node, "0") == digits.ReplaceAllString(redis, "0")
	},
	// The second may change between the two replies.
	"seconds": func(node, redis string) bool {
		mine, err := strconv.Atoi(strings.Trim(node, ":\r\n"))
		theirs, err2 := strconv.Atoi(strings.Trim(redis, ":\r\n"))
		return node == redis || err == nil && err2 == nil && max(mine-theirs, theirs-mine) == 1
	},
	// Each server has its own IDs.
	"ids": func(node, redis string) bool {
		return hexID.ReplaceAllString(node, "id") == hexID.ReplaceAllString(redis, "id")
	},
	"sorted": func(node, redis string) bool { return slices.Equal(sortedLines(node), sortedLines(redis)) },
	// The node's INFO has all of Redis's fields, in the same order.
	"fields": func(node, redis string) bool {
		return isPart(fieldNames(redis), fieldNames(node))
	},
	// Only the first line of a help text must match.
	"help": func(node, redis string) bool {
		return strings.Split(node, "\r\n")[1] == strings.Split(redis, "\r\n")[1]
	},
	// Only the types of the values must match.
	"shape": func(node, redis string) bool {
		mine, _, err := resp.ReadValue([]byte(node), resp.ReplyLimits{})
		theirs, _, err2 := resp.ReadValue([]byte(redis), resp.ReplyLimits{})
		return err == nil && err2 == nil && shapeOf(&mine) == shapeOf(&theirs)
	},
	// The node's CLIENT INFO and LIST have all of Redis's fields, in the same order.
	"pairs": func(node, redis string) bool {
		split := func(reply string) string { return strings.NewReplacer("=", ":", " ", "\r\n").Replace(reply) }
		return isPart(fieldNames(split(redis)), fieldNames(split(node)))
	},
	"kind": func(node, redis string) bool { return node[0] == redis[0] },
}

// isPart reports whether names is a subsequence of all.
func isPart(names, all []string) bool {
	for _, name := range names {
		at := slices.Index(all, name)
		if at < 0 {
			return false
		}
		all = all[at+1:]
	}
	return len(names) > 0
}

func sortedLines(reply string) []string { return slices.Sorted(strings.SplitSeq(reply, "\r\n")) }

func fieldNames(reply string) (names []string) {
	for line := range strings.SplitSeq(reply, "\r\n") {
		if name, _, ok := strings.Cut(line, ":"); ok || strings.HasPrefix(line, "#") {
			names = append(names, name)
		}
	}
	return names
}

func shapeOf(v *resp.Value) string {
	text := v.Kind.String()
	for i := range v.Array {
		text += "(" + shapeOf(&v.Array[i]) + ")"
	}
	return text
}

// The test sends every script in testdata/differential to a node and to Redis, in RESP2 and RESP3,
// and compares every reply. A line is a command of client 1, or with "2: …" of client 2. Words
// before "| " select the comparison. "= …" after a command gives the reply of Redis 7.2 where the
// 7.0 that runs here differs: for RESP2, and then for RESP3 if that is different.
func TestRepliesMatchLiveRedis(t *testing.T) {
	r := newServerPair(t)
	paths, err := filepath.Glob("testdata/differential/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, path := range paths {
		for _, protocol := range []string{"2", "3"} {
			t.Run(strings.TrimSuffix(filepath.Base(path), ".txt")+"/"+protocol, func(t *testing.T) {
				r.reset(t)
				r.awaitRedis()
				r.script(t, path, protocol)
			})
		}
	}
}

func (r *serverPair) script(t *testing.T, path, protocol string) {
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	greeted := map[int]bool{}
	lines := strings.Split(string(content), "\n")
	for i, line := range lines {
		if line == "" || line[0] == '#' || line[0] == '=' {
			continue
		}
		how, command, ok := strings.Cut(line, "| ")
		if !ok {
			how, command = "", line
		}
		client := 1
		if number, rest, ok := strings.Cut(command, ": "); ok && len(number) == 1 {
			client, _ = strconv.Atoi(number)
			command = rest
		}
		if !greeted[client] {
			greeted[client] = true
			r.both(client, "HELLO", protocol)
		}
		compare, ok := comparisons[strings.TrimSpace(how)]
		if !ok {
			t.Fatalf("%s:%d: no comparison %q", path, i+1, how)
		}
		node, redis := r.both(client, splitWords(t, command)...)
		if i+1 < len(lines) && strings.HasPrefix(lines[i+1], "= ") {
			expected := splitWords(t, lines[i+1][2:])
			redis = expected[min(len(expected)-1, int(protocol[0]-'2'))]
		}
		if node == "" || redis == "" || !compare(node, redis) {
			t.Errorf("%s:%d: %s\n node %.600q\nredis %.600q", filepath.Base(path), i+1, command, node, redis)
		}
	}
}

// A comparison that accepted everything would find nothing.
func TestComparisonsDetectDifferences(t *testing.T) {
	for _, test := range []struct {
		how, node, redis string
		same             bool
	}{
		{"", ":1\r\n", ":1\r\n", true}, {"", ":1\r\n", ":2\r\n", false},
		{"digits", ":12\r\n", ":999\r\n", true}, {"digits", ":12\r\n", ":-1\r\n", false}, {"digits", "+1\r\n", ":1\r\n", false},
		{"seconds", ":1\r\n", ":2\r\n", true}, {"seconds", ":1\r\n", ":3\r\n", false}, {"seconds", ":1\r\n", "$-1\r\n", false},
		{"ids", ":1\r\n", ":1\r\n", true}, {"ids", strings.Repeat("a", 40) + "\r\n", strings.Repeat("b", 40) + "\r\n", true},
		{"ids", strings.Repeat("a", 40), strings.Repeat("b", 39), false},
		{"sorted", "a\r\nb\r\n", "b\r\na\r\n", true}, {"sorted", "a\r\nb\r\n", "b\r\nb\r\n", false},
		{"fields", "a:1\r\nx:3\r\nb:2\r\n", "a:9\r\nb:9\r\n", true}, {"fields", "b:1\r\na:2\r\n", "a:9\r\nb:9\r\n", false},
		{"fields", "a:1\r\n", "a:9\r\nb:9\r\n", false},
		{"help", "*1\r\n+X\r\n+a\r\n", "*2\r\n+X\r\n+b\r\n", true}, {"help", "*1\r\n+X\r\n", "*1\r\n+Y\r\n", false},
		{"shape", "*1\r\n:1\r\n", "*1\r\n:2\r\n", true}, {"shape", "*1\r\n:1\r\n", "*1\r\n+2\r\n", false},
		{"shape", "*1\r\n:1\r\n", "*2\r\n:1\r\n:1\r\n", false},
		{"pairs", "a=1 x=3 b=2\n", "a=9 b=9\n", true}, {"pairs", "b=1 a=2\n", "a=9 b=9\n", false},
		{"kind", "*0\r\n", "*1\r\n:1\r\n", true}, {"kind", "*0\r\n", "%0\r\n", false},
	} {
		if comparisons[test.how](test.node, test.redis) != test.same {
			t.Errorf("%s: %q and %q match: %t", test.how, test.node, test.redis, !test.same)
		}
	}
}

// differentIn72 are the commands that Redis 7.2 describes differently from 7.0, which the test
// runs.
var differentIn72 = []string{
	"command|getkeys", "command|getkeysandflags", // they accept a command without arguments
	// tips
	"acl|deluser", "acl|save", "acl|setuser", "config|resetstat", "config|rewrite", "msetnx", "randomkey", "scan",
	// scripts may call them
	"wait", "blmove", "blpop", "brpop", "brpoplpush", "bzpopmax", "bzpopmin",
	"zrank", "zrevrank", // WITHSCORE
}

// The test compares COMMAND INFO for all commands that both servers have.
func TestCommandInfoMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	for _, container := range command.Specs() {
		for _, row := range append([]*command.Spec{container}, container.Subcommands...) {
			if len(row.Subcommands) > 0 {
				continue // a container's description includes those of its subcommands
			}
			node, redis := r.both(1, "COMMAND", "INFO", row.Name)
			unknown := redis == "*1\r\n$-1\r\n" || redis == "*1\r\n*-1\r\n"
			if same := node == redis; !unknown && same == slices.Contains(differentIn72, row.Name) {
				t.Errorf("%s: the same %t\n node %q\nredis %q", row.Name, same, node, redis)
			}
		}
	}
}

// ownValues lists the Redis parameters that accept different values in Ember, with the reason.
var ownValues = map[string]string{
	"appendonly":                 "needs a log",
	"activedefrag":               "Redis says how it was built",
	"bind":                       "changing it would end the connection",
	"cluster-announce-ip":        "has to be an address or a host name",
	"cluster-link-sendbuf-limit": "has a sign here",
	"cluster-node-timeout":       "has a range that failure detection can keep",
	"cluster-port":               "is the process's",
	"dbfilename":                 "is protected in Redis",
	"hz":                         "is brought into Redis's range there",
	"logfile":                    "is protected here and immutable in Redis",
	"loglevel":                   "has Valkey's words too",
	"maxmemory-policy":           "has policies of later releases",
	"min-replicas-to-write":      "has no more than a shard has members",
	"min-slaves-to-write":        "has no more than a shard has members",
	"notify-keyspace-events":     "has events of later releases",
	"port":                       "changing it would end the connection",
	"repl-diskless-load":         "has Valkey's words too",
	"requirepass":                "changing it would end the test",
	"shutdown-on-sigint":         "has Valkey's words too",
	"shutdown-on-sigterm":        "has Valkey's words too",
	"tls-cluster":                "needs certificates",
	"tls-key-file-pass":          "is refused",
	"tls-port":                   "is the process's",
	"tls-replication":            "needs certificates",
	"unixsocket":                 "is the process's",
}

// The test sets each Redis parameter to valid and invalid values of several kinds.
func TestConfigSetMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	r.reset(t)
	all, _, err := resp.ReadValue([]byte(r.redisDo(0, "CONFIG", "GET", "*")), resp.ReplyLimits{})
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]string{}
	for pair := range slices.Chunk(all.Array, 2) {
		names[string(pair[0].Str)] = string(pair[1].Str)
	}
	checked := 0
	for _, name := range slices.Sorted(maps.Keys(names)) {
		_, foreign := settings.FindForeign(settings.CanonicalName(name))
		if _, own := ownValues[name]; own || !foreign && !settings.Exists(name) {
			continue
		}
		checked++
		for _, value := range []string{"abc", "-1", "0", "yes", "1.5", "10mb", "101%", "", "-9223372036854775808", "7 8"} {
			node, redis := r.both(1, "CONFIG", "SET", name, value)
			if strings.Contains(redis, "immutable") && strings.Contains(node, "+OK") {
				continue // its current value
			}
			if node != redis {
				t.Errorf("%s %q: %q, Redis has %q", name, value, node, redis)
			}
			if redis != "+OK\r\n" {
				continue
			}
			if node, redis = r.both(1, "CONFIG", "GET", name); node != redis {
				t.Errorf("%s %q is shown as %q, by Redis as %q", name, value, node, redis)
			}
			r.both(1, "CONFIG", "SET", name, names[name])
		}
	}
	if checked < 130 {
		t.Errorf("only %d of %d parameters were compared", checked, len(names))
	}
}
