package realnodetest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// startRedisIn starts redis-server on the dump in dir. The server stops when the test ends.
func startRedisIn(t *testing.T, dir string) (*servertest.Client, *exec.Cmd) {
	t.Helper()
	return startServerIn(t, "redis-server", dir)
}

// startServerIn is startRedisIn for any such program.
func startServerIn(t *testing.T, program, dir string, args ...string) (*servertest.Client, *exec.Cmd) {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", servertest.FreePorts(t, 1)[0])
	server := exec.Command(program, "--bind", "127.0.0.1", "--dir", dir, "--save", "",
		"--enable-debug-command", "yes", "--logfile", filepath.Join(dir, "redis.log"))
	server.Args = append(append(server.Args, args...), "--port", address[strings.Index(address, ":")+1:])
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have exited
		_ = server.Wait()
	})
	servertest.Await(t, "redis-server listens", func() bool {
		socket, err := net.Dial("tcp", address)
		if err == nil {
			socket.Close()
		}
		return err == nil
	})
	c := servertest.Dial(t, address)
	servertest.Await(t, "redis-server has loaded", func() bool { return !strings.HasPrefix(c.Call("DBSIZE"), "LOADING") })
	return c, server
}

// fillAllTypes writes keys of every type and encoding: small and large, compressible or not, and
// with or without a TTL.
func fillAllTypes(c *servertest.Client) (keys []string) {
	texts := map[string]func(i int) string{
		"texts": func(i int) string { return fmt.Sprintf("element %d", i) }, "numbers": func(i int) string { return fmt.Sprint(i * i * i * (i%3 - 1)) },
		"long": func(i int) string { return fmt.Sprint(i, strings.Repeat("xyz", i%90)) },
	}
	for name, text := range texts {
		for _, size := range []int{1, 20, 200, 3000} {
			fill := [][]string{{"SADD", "set"}, {"HSET", "hash"}, {"ZADD", "zset"}, {"RPUSH", "list"}, {"SET", "string", ""}}
			for i := range size {
				fill[0] = append(fill[0], text(i))
				fill[1] = append(fill[1], text(i), text(i+1))
				fill[2] = append(fill[2], fmt.Sprint(float64(i)/3), text(i))
				fill[3] = append(fill[3], text(i))
				fill[4][2] += text(i)
			}
			for _, command := range fill {
				command[1] += fmt.Sprintf(":%s:%d", name, size)
				c.Call(command...)
				keys = append(keys, command[1])
			}
		}
	}
	for i := range 1000 {
		c.Call("XADD", "stream", fmt.Sprintf("%d-%d", i/3+1, i%3+1), "field", fmt.Sprint(i), "other", strings.Repeat("v", i%50))
	}
	c.Call("XGROUP", "CREATE", "stream", "group", "0")
	c.Call("XREADGROUP", "GROUP", "group", "consumer", "COUNT", "150", "STREAMS", "stream", ">")
	c.Call("XACK", "stream", "group", "1-1", "1-2")
	c.Call("XDEL", "stream", "5-1", "5-2", "5-3")
	c.Call("EXPIRE", "list:texts:20", "1000")
	c.Call("SET", "ends", "soon", "EX", "1000")
	return append(keys, "stream", "ends")
}

// A node loads a dump from Redis, and Redis loads the node's dumps from both SAVE and redis-cli
// --rdb.
func TestDumpsAreExchangedWithRedis(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-server", "redis-cli", "redis-check-rdb")
	dir := t.TempDir()
	r, server := startRedisIn(t, dir)
	keys := fillAllTypes(r)
	for _, name := range []string{"one", "two"} {
		r.Expect(name, "FUNCTION", "LOAD", "#!lua name="+name+"\nredis.register_function('"+name+"', function(keys) return redis.call('STRLEN', keys[1]) end)")
	}
	r.Expect("OK", "SAVE")
	digest := r.Call("DEBUG", "DIGEST")
	p := nodetest.Start(t, dir, "--cluster-init")
	c := servertest.Dial(t, p.Address())
	nodetest.AwaitServed(t, c)
	c.Expect(fmt.Sprint(len(keys)), "DBSIZE")
	for _, key := range keys {
		if got, want := c.Call("DEBUG", "DIGEST-VALUE", key), r.Call("DEBUG", "DIGEST-VALUE", key); got != want {
			t.Errorf("%s has digest %s, want %s", key, got, want)
		}
	}
	c.Expect("4", "FCALL", "one", "1", "ends")
	_ = server.Process.Kill()
	if err := os.Remove(filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	c.Expect("OK", "SAVE")
	sent := t.TempDir()
	port := fmt.Sprint(p.Port)
	if out, err := exec.Command("redis-cli", "-p", port, "--rdb", filepath.Join(sent, "dump.rdb")).CombinedOutput(); err != nil {
		t.Fatalf("redis-cli --rdb: %v\n%s", err, out)
	}
	p.Stop(syscall.SIGTERM)
	for _, dir := range []string{dir, sent} {
		if out, err := exec.Command("redis-check-rdb", filepath.Join(dir, "dump.rdb")).CombinedOutput(); err != nil {
			t.Errorf("redis-check-rdb: %v\n%s", err, out)
		}
		back, _ := startRedisIn(t, dir)
		back.Expect(digest, "DEBUG", "DIGEST")
		back.Expect("4", "FCALL", "two", "1", "ends")
	}
}
