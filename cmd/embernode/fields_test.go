package main

import (
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// redisOnly are the fields that are 0 or missing here under the same load, and why. Each is a pattern for whole names.
var redisOnly = []struct{ fields, reason string }{
	{`info\.(redis_git_sha1|redis_build_id|gcc_version)`, "the build is told by ember_version"},
	{`clients\.\w+\.fd`, "connections have numbers from 0 on, which are no file descriptors"},
	{`memory\.db\.0\.overhead\.hashtable\.slot-to-keys`, "each slot has a table of its own, which hashtable.main has counted"},
	{`info\.used_memory_startup|memory\.startup\.allocated`, "memory is counted by what clients have stored, of which there is none at the start"},
	{`info\.(used_memory_(lua|vm|scripts|functions).*|number_of_.*)|memory\.(lua|functions)\.caches`, "there are no scripts"},
	{`info\.rss_overhead_bytes|memory\.rss-overhead\.bytes`, "Go's runtime does not tell its own overhead apart"},
	{`info\.master_repl.*|info\.repl_backlog.*|info\.second_repl_offset`, "there are no replicas"},
	{`info\.(lazyfree|lazyfreed)_.*`, "memory is freed by the garbage collector"},
	{`info\.(mem_fragmentation|allocator_.*)_bytes|memory\.(allocator.*|fragmentation)\.bytes`, "they are differences, which may be 0"},
	{`info\.reply_buffer_(shrinks|expands)`, "replies are made in one buffer for all clients"},
	{`info\.expire_cycle_cpu_milliseconds`, "expiry is no cycle: it looks at keys whose time has come"},
	{`clients\.\w+\.(qbuf-free|obl)`, "input and output have no buffers of their own while all of it is taken at once"},
	{`info\.io_threads_active|info\.instantaneous_.*_repl_kbps`, "there are no such threads and no replicas"},
	{`links\.\w+\.send-buffer-.*`, "most messages are datagrams, which wait in no buffer"},
	{`cluster\.cluster_(current|my)_epoch`, "the epochs of the two are not comparable"},
}

// TestNoFieldIsLostToWhoComesFromRedis puts the same load on a cluster of Redis and on one of Ember, and walks over all that they tell of
// themselves: no field may be missing here, or be 0, that has something to tell there.
func TestNoFieldIsLostToWhoComesFromRedis(t *testing.T) {
	t.Parallel()
	if !hasTool(t, "redis-server") {
		return
	}
	ports := servertest.FreePorts(t, 4)
	for _, port := range ports[:2] {
		startRedis(t, port)
	}
	for _, port := range ports[2:] {
		start(t, t.TempDir(), "--port", fmt.Sprint(port), "--appendonly", "no") // as Redis by default
	}
	theirs, ours := fieldsUnderLoad(t, ports[0], ports[1]), fieldsUnderLoad(t, ports[2], ports[3])
	names := make([]string, 0, len(theirs))
	for name := range theirs {
		names = append(names, name)
	}
	slices.Sort(names)
	if len(names) < 250 {
		t.Errorf("Redis has only %d fields: %v", len(names), names)
	}
	for _, exception := range redisOnly {
		if !slices.ContainsFunc(names, regexp.MustCompile("^("+exception.fields+")$").MatchString) {
			t.Errorf("there is no field like %s, so it needs no exception", exception.fields)
		}
	}
	for _, name := range names {
		value, present := ours[name]
		if (!present || isNothing(value) && !isNothing(theirs[name])) && !isRedisOnly(name) {
			t.Errorf("%s is %q in Redis and %q here (there: %v)", name, theirs[name], value, present)
		}
	}
}

func isRedisOnly(name string) bool {
	for _, exception := range redisOnly {
		if regexp.MustCompile("^(" + exception.fields + ")$").MatchString(name) {
			return true
		}
	}
	return false
}

// isNothing reports whether a value says that there is nothing, in whatever unit.
func isNothing(value string) bool {
	return strings.Trim(value, "0.") == "" || regexp.MustCompile(`^0(\.0+)?[%BKMG]$`).MatchString(value)
}

// startRedis starts a server in cluster mode, unless the arguments say otherwise, which ends with the test.
func startRedis(t *testing.T, port int, args ...string) {
	t.Helper()
	args = append([]string{"--port", fmt.Sprint(port), "--bind", "127.0.0.1", "--cluster-enabled", "yes", "--dir", t.TempDir(), "--save", ""}, args...)
	server := exec.Command("redis-server", args...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have ended
		_ = server.Wait()
	})
	servertest.Await(t, "redis-server listens", func() bool {
		socket, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			socket.Close()
		}
		return err == nil
	})
}

// fieldsUnderLoad makes one cluster of two servers, puts a load on the first, and returns all that it tells, by the command, whom it is
// about, and the name of the field.
func fieldsUnderLoad(t *testing.T, port, other int) map[string]string {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", port)
	c := servertest.Dial(t, address)
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(other))
	servertest.Await(t, "the two are one cluster", func() bool {
		info := c.Call("CLUSTER", "INFO")
		return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_known_nodes:2") &&
			strings.Contains(c.Call("CLUSTER", "LINKS"), "from")
	})
	fields := map[string]string{}
	put := func(group, separator string, text string) {
		for line := range strings.SplitSeq(text, separator) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), map[string]string{"\r\n": ":", " ": "="}[separator]); ok {
				fields[group+name] = value
			}
		}
	}
	for name, commands := range clientsOfLoad {
		client := servertest.Dial(t, address)
		client.Expect("OK", "CLIENT", "SETNAME", name)
		for _, command := range commands {
			client.Command(strings.Fields(command)...)
			if !strings.HasPrefix(command, "GET large") {
				client.Text()
			}
		}
	}
	for began := time.Now(); time.Since(began) < 2*time.Second; {
		c.Send(strings.Repeat(servertest.Encode("INCR", "counter")+servertest.Encode("GET", "none")+servertest.Encode("SET", "session", "value", "EX", "1000"), 20))
		for range 60 {
			c.Text()
		}
	}
	c.Call("NOSUCHCOMMAND")
	put("info.", "\r\n", c.Call("INFO", "everything"))
	for part := range strings.SplitSeq(fields["info.db0"], ",") {
		name, value, _ := strings.Cut(part, "=")
		fields["info."+name] = value
	}
	put("cluster.", "\r\n", c.Call("CLUSTER", "INFO"))
	for line := range strings.Lines(c.Call("CLIENT", "LIST")) {
		_, name, _ := strings.Cut(line, " name=")
		name, _, _ = strings.Cut(name, " ")
		if name == "" {
			name = "caller"
		}
		put("clients."+name+".", " ", line)
	}
	c.Command("MEMORY", "STATS")
	flatten(t, c, "memory.", fields)
	c.Command("CLUSTER", "LINKS")
	links, _ := c.Reply()
	for _, link := range links.Array {
		collect("links."+servertest.FormatReply(link.Array[1])+".", link, fields)
	}
	return fields
}

// clientsOfLoad are clients by their names, with what they say and do not go on from.
var clientsOfLoad = map[string][]string{
	"idle":     {"PING"},
	"listens":  {"SUBSCRIBE news"},
	"queues":   {"MULTI", "SET key value"},
	"sleeps":   {"SETRANGE large 60000000 x", "GET large"},
	"watching": {"WATCH key", "CLIENT TRACKING OFF"},
}

func flatten(t *testing.T, c *servertest.Client, group string, fields map[string]string) {
	t.Helper()
	value, err := c.Reply()
	if err != nil {
		t.Fatal(err)
	}
	collect(group, value, fields)
}

// collect takes the names and values that an array has in turns.
func collect(group string, value resp.Value, fields map[string]string) {
	for i := 0; i+1 < len(value.Array); i += 2 {
		if name := servertest.FormatReply(value.Array[i]); value.Array[i+1].Array != nil {
			collect(group+name+".", value.Array[i+1], fields)
		} else {
			fields[group+name] = servertest.FormatReply(value.Array[i+1])
		}
	}
}
