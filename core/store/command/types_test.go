package command

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/internal/commandtest"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestEveryTypeHasAFixture(t *testing.T) {
	for kind := keyspace.String; int(kind) < len(redisTypeNumbers); kind++ {
		if !slices.ContainsFunc(commandtest.Fixtures, func(f commandtest.Fixture) bool { return f.Kind == kind.String() }) {
			t.Errorf("there is no fixture of type %v", kind)
		}
	}
}

// combinations returns every way to assign a fixture to each of count keys.
func combinations(count int) (all [][]commandtest.Fixture) {
	if count == 0 {
		return [][]commandtest.Fixture{nil}
	}
	for _, rest := range combinations(count - 1) {
		for _, f := range commandtest.Fixtures {
			all = append(all, append(slices.Clone(rest), f))
		}
	}
	return all
}

// prepare replaces the data of a server with the keys of an example, and describes them.
func (e *example) prepare(t *testing.T, server target, values []commandtest.Fixture) (description string) {
	server.do([]byte("FLUSHALL"))
	description = e.text + " on"
	for i, f := range values {
		description += " " + f.Kind
		for _, line := range f.Commands {
			server.do(parseLine(t, strings.Replace(line, "KEY", e.keys[i].name, 1))...)
		}
	}
	return description
}

// wantsTypeError reports whether the command reaches a key of a type that it does not accept.
func (e *example) wantsTypeError(values []commandtest.Fixture) bool {
	for i, f := range values {
		if !e.keys[i].accepts(f.Kind) {
			return true
		}
		switch e.spec.Name {
		case "lmove", "blmove", "rpoplpush", "brpoplpush", "smove":
			if f.Kind == "none" {
				return false // without a source, the destination is not checked
			}
		case "blpop", "brpop", "lmpop", "blmpop", "bzpopmin", "bzpopmax", "zmpop", "bzmpop":
			if f.Kind != "none" {
				return false // the first existing key is popped
			}
		}
	}
	return false
}

// TestEveryCommandChecksTypes runs every command on every combination of types. A wrong type must
// produce WRONGTYPE, and no error may change the data.
func TestEveryCommandChecksTypes(t *testing.T) {
	n := newTestNode()
	for _, e := range parseExamples() {
		for _, values := range combinations(len(e.keys)) {
			description := e.prepare(t, n, values)
			logged := len(n.log)
			reply := string(n.do(e.args...))
			typeError := strings.HasPrefix(reply, "-WRONGTYPE ") || strings.HasPrefix(reply, "-"+string(errLCSType))
			if want := e.wantsTypeError(values); typeError != want {
				t.Errorf("%s: got %q, want a type error: %t", description, reply, want)
			}
			if reply[0] == '-' && len(n.log) != logged {
				t.Errorf("%s: got %q, but the data changed", description, reply)
			}
		}
	}
	n.check(t)
}

// TestEveryTypeBehavesAsInRedis runs the same combinations on a Redis server, and compares the
// replies and the resulting data.
func TestEveryTypeBehavesAsInRedis(t *testing.T) {
	redis := startRedis(t)
	n, digest := newTestNode(), parseLine(t, "DEBUG DIGEST")
	for _, e := range parseExamples() {
		// The server is not in cluster mode, so it allows MOVE. MIGRATE needs a second server.
		if e.spec.Name == "move" || e.spec.Name == "migrate" || strings.Contains(commandtest.NewerOptions, e.text+";") {
			continue
		}
		for _, values := range combinations(len(e.keys)) {
			description := e.prepare(t, n, values)
			e.prepare(t, redis, values)
			got, want := string(n.do(e.args...)), string(redis.do(e.args...))
			if strings.HasPrefix(want, "-ERR unknown command") {
				break // the command is newer than the server
			}
			switch e.spec.Name {
			case "dump", "memory|usage", "object|encoding", "object|idletime":
				got, want = got[:1], want[:1] // the rest depends on the version or on the clock
			case "geopos":
				want = shortenFloats(want)
			}
			if got != want {
				t.Errorf("%s: got %q, Redis returns %q", description, got, want)
			}
			if string(n.do(digest...)) != string(redis.do(digest...)) {
				t.Errorf("%s: the data differs from Redis's", description)
			}
		}
	}
}

var bulkFloat = regexp.MustCompile(`\$\d+\r\n-?\d+\.\d+\r\n`)

// shortenFloats gives each coordinate in a reply the fewest digits that identify it, as Redis 8
// does.
func shortenFloats(reply string) string {
	return bulkFloat.ReplaceAllStringFunc(reply, func(bulk string) string {
		value, _ := strconv.ParseFloat(strings.Fields(bulk)[1], 64) // the pattern matches only numbers
		text := strconv.FormatFloat(value, 'f', -1, 64)
		return "$" + strconv.Itoa(len(text)) + "\r\n" + text + "\r\n"
	})
}

// startRedis starts a standalone redis-server on a Unix socket.
func startRedis(t *testing.T) *redisServer {
	longtest.External(t, "redis-server")
	dir, err := os.MkdirTemp("", "redis") // the path of t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	server := &redisServer{t: t, network: "unix", address: filepath.Join(dir, "socket")}
	// A high hz makes the blocking commands time out promptly.
	process := exec.Command("redis-server", "--port", "0", "--unixsocket", server.address, "--dir", dir, "--save", "",
		"--hz", "500", "--enable-debug-command", "yes")
	output, err := process.StdoutPipe()
	if err == nil {
		err = process.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Process.Kill()
		process.Wait()
	})
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.Contains(strings.ToLower(lines.Text()), "ready to accept connections") {
			server.connect(2)
			return server
		}
	}
	t.Fatal("redis-server exited before it was ready")
	return nil
}
