//go:build external

package e2e

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/valkey-io/valkey-go"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// application increments two keys with one client library, every 50 ms and without waiting for
// earlier replies. It increments the healthy key twice, and every second time in a pipeline.
type application struct {
	library string
	// settings is "default", or "recommended" for those of docs/store/connecting.md. "scripts" and "resp3"
	// are the defaults, except that node-redis sends only EVAL, and that redis-py uses RESP3. With
	// "notices", go-redis has the recommended timeouts, but reloads the slots only after a notice.
	settings string
	// failing is a key of the shard that will lose its primary, and healthy one of another shard.
	failing, healthy string
	addresses        []string
	// mustResume is set if the application must find the new primary.
	mustResume bool

	mutex   sync.Mutex
	results map[string][]increment
}

// increment is the outcome of one INCR: a count or an error.
type increment struct {
	// number counts the earlier commands for the key.
	number      int
	sent, ended time.Time
	count       int64
	failure     string
}

func (a *application) String() string { return a.library + " (" + a.settings + ")" }

// usesOneConnection reports whether the library sends all commands for a node on one connection, in the
// order of the calls.
func (a *application) usesOneConnection() bool {
	return a.library == "node-redis" || a.library == "ioredis" || a.library == "iovalkey"
}

func (a *application) record(key string, result increment) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	result.ended = time.Now()
	a.results[key] = append(a.results[key], result)
}

// resultsOf returns the outcomes for a key so far, in the order of their arrival.
func (a *application) resultsOf(key string) []increment {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.results[key]
}

// start runs the application until the test ends.
func (a *application) start(t *testing.T) {
	a.results = map[string][]increment{}
	switch a.library {
	case "go-redis":
		a.startLoop(t, a.goRedis(t))
	case "valkey-go":
		a.startLoop(t, a.valkeyGo(t))
	case "redis-py":
		a.startProgram(t, given(t, "EMBER_PYTHON"), "testdata/silence.py")
	default:
		a.startProgram(t, "node", filepath.Join(given(t, "EMBER_JAVASCRIPT"), "silence.mjs"))
	}
}

// given returns an environment variable that .ci/run sets.
func given(t *testing.T, name string) string {
	if os.Getenv(name) == "" {
		longtest.Skip(t, "%s is not set", name)
	}
	return os.Getenv(name)
}

// startProgram runs an application in another language. Its arguments are the fields of application
// up to the addresses. For each INCR it prints the key, its number, the Unix time of sending in
// milliseconds, and the count or "error: TEXT".
func (a *application) startProgram(t *testing.T, interpreter, file string) {
	args := append([]string{file, a.library, a.settings, a.failing, a.healthy}, a.addresses...)
	program := exec.CommandContext(t.Context(), interpreter, args...)
	program.Stderr = t.Output()
	output, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = program.Wait() }) // the context has killed it
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			key, rest, _ := strings.Cut(lines.Text(), " ")
			number, rest, _ := strings.Cut(rest, " ")
			sent, outcome, _ := strings.Cut(rest, " ")
			milliseconds, _ := strconv.ParseInt(sent, 10, 64)
			result := increment{sent: time.UnixMilli(milliseconds)}
			result.number, _ = strconv.Atoi(number)
			if count, err := strconv.ParseInt(outcome, 10, 64); err == nil {
				result.count = count
			} else {
				result.failure = outcome
			}
			a.record(key, result) // a library's own log lines have no key of the application
		}
	}()
}

// incrementer sends INCR once, or twice in a pipeline, and calls done for each reply.
type incrementer func(ctx context.Context, key string, twice bool, done func(int64, error))

func (a *application) startLoop(t *testing.T, incr incrementer) {
	ctx := t.Context()
	send := func(key string, number int, twice bool) {
		sent := time.Now()
		incr(ctx, key, twice, func(count int64, err error) {
			result := increment{number: number, sent: sent, count: count}
			number++
			if err != nil {
				result.failure = err.Error()
			}
			a.record(key, result)
		})
	}
	go func() {
		ticks := time.Tick(50 * time.Millisecond)
		for tick := 0; ctx.Err() == nil; tick++ {
			<-ticks
			go send(a.failing, tick, false)
			if tick%2 == 1 {
				go send(a.healthy, 2*tick, true)
			} else {
				go send(a.healthy, 2*tick, false)
				go send(a.healthy, 2*tick+1, false)
			}
		}
	}()
}

func (a *application) goRedis(t *testing.T) incrementer {
	options := &redis.ClusterOptions{Addrs: a.addresses}
	if a.settings != "default" {
		options = &redis.ClusterOptions{
			Addrs: a.addresses, Dialer: new(net.Dialer).DialContext, DialTimeout: time.Second, DialerRetries: 1,
			ReadTimeout: 3 * time.Second, ContextTimeoutEnabled: true,
			MaxRedirects: 40, MinRetryBackoff: 50 * time.Millisecond, MaxRetryBackoff: 500 * time.Millisecond,
			ClusterStateReloadInterval: time.Second,
		}
	}
	if a.settings == "notices" {
		options.ClusterStateReloadInterval = 0
		options.MaintNotificationsConfig = &maintnotifications.Config{}
	}
	db := redis.NewClusterClient(options)
	t.Cleanup(func() { db.Close() })
	return func(ctx context.Context, key string, twice bool, done func(int64, error)) {
		if !twice {
			done(db.Incr(ctx, key).Result())
			return
		}
		pipeline := db.Pipeline()
		first, second := pipeline.Incr(ctx, key), pipeline.Incr(ctx, key)
		_, _ = pipeline.Exec(ctx) // each command has its error
		done(first.Result())
		done(second.Result())
	}
}

func (a *application) valkeyGo(t *testing.T) incrementer {
	db, err := valkey.NewClient(valkey.ClientOption{InitAddress: a.addresses})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	return func(ctx context.Context, key string, twice bool, done func(int64, error)) {
		if !twice {
			done(db.Do(ctx, db.B().Incr().Key(key).Build()).AsInt64())
			return
		}
		for _, reply := range db.DoMulti(ctx, db.B().Incr().Key(key).Build(), db.B().Incr().Key(key).Build()) {
			done(reply.AsInt64())
		}
	}
}
