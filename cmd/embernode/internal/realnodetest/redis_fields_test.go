package realnodetest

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
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// redisOnly lists the fields that may be missing or 0 in Ember. Each pattern matches whole names.
var redisOnly = []struct{ fields, reason string }{
	{`info\.(redis_git_sha1|redis_build_id|gcc_version)`, "ember_version identifies the build"},
	{`clients\.\w+\.fd`, "connections are numbered from 0 instead"},
	{`memory\.db\.0\.overhead\.hashtable\.slot-to-keys`, "hashtable.main includes the per-slot tables"},
	{`info\.used_memory_startup|memory\.startup\.allocated`, "only stored data counts, and there is none at startup"},
	{`info\.(used_memory_(lua|vm|scripts|functions).*|number_of_.*)|memory\.(lua|functions)\.caches`, "there are no scripts"},
	{`info\.rss_overhead_bytes|memory\.rss-overhead\.bytes`, "Go's runtime does not report its overhead separately"},
	{`info\.master_repl.*|info\.repl_backlog.*|info\.second_repl_offset`, "there are no replicas"},
	{`info\.(lazyfree|lazyfreed)_.*`, "memory is freed by the garbage collector"},
	{`info\.(mem_fragmentation|allocator_.*)_bytes|memory\.(allocator.*|fragmentation)\.bytes`, "they are differences, which may be 0"},
	{`info\.reply_buffer_(shrinks|expands)`, "all clients share one reply buffer"},
	{`info\.expire_cycle_cpu_milliseconds`, "expiry visits only expired keys"},
	{`clients\.\w+\.(qbuf-free|obl)`, "a client has buffers only while data is pending"},
	{`info\.io_threads_active|info\.instantaneous_.*_repl_kbps`, "there are no such threads and no replicas"},
	{`links\.\w+\.send-buffer-.*`, "most messages are datagrams, which are not buffered"},
	{`cluster\.cluster_(current|my)_epoch`, "the epochs of the two are not comparable"},
}

// Under the same load, every field that Redis reports about itself exists in Ember, and is not 0
// unless it is 0 in Redis.
func TestIntrospectionFieldsMatchRedis(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-server")
	ports := servertest.FreePorts(t, 4)
	for _, port := range ports[:2] {
		startRedis(t, port)
	}
	for _, port := range ports[2:] {
		nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(port), "--appendonly", "no") // Redis's default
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
		if isZero(value) && strings.HasPrefix(name, "info.used_cpu_sys") {
			// The kernel divides CPU time by sampling, so a short run may all count as user time.
			value = ours[strings.Replace(name, "sys", "user", 1)]
		} else if isZero(value) && strings.HasPrefix(name, "info.used_cpu_user") {
			value = ours[strings.Replace(name, "user", "sys", 1)]
		}
		if (!present || isZero(value) && !isZero(theirs[name])) && !isRedisOnly(name) {
			t.Errorf("%s is %q in Redis and %q here (present: %v)", name, theirs[name], value, present)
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

// isZero reports whether a value is zero, in any unit.
func isZero(value string) bool {
	return strings.Trim(value, "0.") == "" || regexp.MustCompile(`^0(\.0+)?[%BKMG]$`).MatchString(value)
}

// startRedis starts redis-server, by default in cluster mode. It stops when the test ends.
func startRedis(t *testing.T, port int, args ...string) {
	t.Helper()
	args = append([]string{"--port", fmt.Sprint(port), "--bind", "127.0.0.1", "--cluster-enabled", "yes", "--dir", t.TempDir(), "--save", ""}, args...)
	server := exec.Command("redis-server", args...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have exited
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

// fieldsUnderLoad joins two servers into a cluster, puts load on the first, and returns the fields
// it reports. Keys have the form command.subject.field.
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
	for name, commands := range loadClients {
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

// loadClients maps a client's name to the commands that it sends before it goes idle.
var loadClients = map[string][]string{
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

// collect adds the fields of an array of alternating names and values.
func collect(group string, value resp.Value, fields map[string]string) {
	for i := 0; i+1 < len(value.Array); i += 2 {
		if name := servertest.FormatReply(value.Array[i]); value.Array[i+1].Array != nil {
			collect(group+name+".", value.Array[i+1], fields)
		} else {
			fields[group+name] = servertest.FormatReply(value.Array[i+1])
		}
	}
}
