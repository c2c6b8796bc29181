//go:build unix

package realnodetest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Redis and Ember get the same starts, clean stops, settings and restored files, each in a directory
// of its own. Both directories begin as Redis has left them. At each start, Ember has Redis's keys or
// refuses. Only where Redis drops keys that nobody has replaced may Ember have kept them.
func TestPeersStartWithTheSameKeys(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		outcomes := map[startOutcome]int{}
		for seed := range longtest.Pick[uint64](12, 30) {
			t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
				s := &sequence{t: t, program: p.program, random: rand.New(rand.NewPCG(seed, 0)), outcomes: outcomes}
				s.run()
			})
		}
		t.Log(outcomes)
		if outcomes[sameKeys] == 0 || outcomes[sameRestore] == 0 || outcomes[refusedStart] > outcomes[sameKeys]/4 {
			t.Errorf("the sequences show too little: %v", outcomes)
		}
	})
}

type startOutcome string

const (
	sameKeys     startOutcome = "same keys"
	sameRestore  startOutcome = "same keys after a restore"
	keptKeys     startOutcome = "Ember has kept keys that Redis has dropped"
	refusedStart startOutcome = "refused"
)

// A sequence is one operator's work. Each run writes new keys, so the keys show which runs it has.
type sequence struct {
	t        *testing.T
	program  string
	random   *rand.Rand
	outcomes map[startOutcome]int
	history  []string

	redisDir, emberDir string
	appendOnly, save   []string
	written            int
	// keys are those that both servers had at the last stop.
	keys []string
	// backups are copies of Redis's directory, and of Ember's dump, from the same SAVE.
	backups []directoryBackup
}

type directoryBackup struct {
	redisDir  string
	emberDump []byte
	keys      []string
}

func (s *sequence) note(format string, args ...any) {
	s.history = append(s.history, fmt.Sprintf(format, args...))
}

func (s *sequence) run() {
	s.redisDir = s.t.TempDir()
	for range s.random.IntN(3) { // before the switch
		s.drawSettings()
		redis, c := s.startRedis()
		s.use(c)
		redis.Stop(syscall.SIGTERM)
	}
	s.emberDir = copyOf(s.t, s.redisDir)
	for i := range 6 {
		if i == 0 || s.random.IntN(3) == 0 {
			s.drawSettings()
		}
		if !s.runBoth(s.maybeRestore(), i == 0) {
			return
		}
	}
}

func (s *sequence) drawSettings() {
	s.appendOnly = [][]string{nil, nil, {"--appendonly", "no"}, {"--appendonly", "yes"}}[s.random.IntN(4)]
	s.save = [][]string{nil, nil, nil, {"--save", "3600 1"}, {"--save", ""}}[s.random.IntN(5)]
}

// maybeRestore may put a backup's dump or AOF in place. It returns the backup's keys if the next
// start of Redis loads that file, and otherwise nil.
func (s *sequence) maybeRestore() []string {
	if len(s.backups) == 0 || s.random.IntN(2) == 0 {
		return nil
	}
	chosen := s.random.IntN(len(s.backups))
	b, loadsAOF := s.backups[chosen], slices.Contains(s.appendOnly, "yes")
	aof := filepath.Join(b.redisDir, "appendonlydir")
	if _, err := os.Stat(aof); err == nil && s.random.IntN(2) == 0 {
		s.note("restore the AOF of backup %d", chosen)
		for _, dir := range []string{s.redisDir, s.emberDir} {
			os.RemoveAll(filepath.Join(dir, "appendonlydir"))
			if err := os.CopyFS(filepath.Join(dir, "appendonlydir"), os.DirFS(aof)); err != nil {
				s.t.Fatal(err)
			}
		}
		if !loadsAOF {
			return nil
		}
		return b.keys
	}
	// A file that is replaced with itself is no restore that a server could notice.
	if current, _ := os.ReadFile(filepath.Join(s.emberDir, "dump.rdb")); slices.Equal(current, b.emberDump) {
		return nil
	}
	s.note("restore the dump of backup %d", chosen)
	writeFile(s.t, filepath.Join(s.redisDir, "dump.rdb"), readFile(s.t, filepath.Join(b.redisDir, "dump.rdb")))
	writeFile(s.t, filepath.Join(s.emberDir, "dump.rdb"), b.emberDump)
	if loadsAOF {
		return nil
	}
	return b.keys
}

func (s *sequence) startRedis() (*nodetest.Process, *servertest.Client) {
	s.note("start with %q %q", s.appendOnly, s.save)
	port := fmt.Sprint(servertest.FreePorts(s.t, 1)[0])
	own := []string{"--port", port, "--bind", "127.0.0.1", "--dir", s.redisDir, "--logfile", "/dev/stderr", "--appendfsync", "always"}
	redis := nodetest.Launch(s.t, exec.Command(s.program, slices.Concat(own, s.appendOnly, s.save)...))
	redis.AwaitLog("Ready to accept connections")
	return redis, servertest.Dial(s.t, "127.0.0.1:"+port)
}

func (s *sequence) keysOf(c *servertest.Client) []string {
	return slices.Sorted(slices.Values(wordsOf(s.t, c, "KEYS", "*")))
}

// runBoth takes both servers from a start to a stop. It returns false once their keys differ.
func (s *sequence) runBoth(restored []string, isSwitch bool) (same bool) {
	redis, r := s.startRedis()
	defer redis.Stop(syscall.SIGTERM)
	ember := nodetest.TryStart(s.t, s.emberDir, slices.Concat([]string{"redis-server"}, s.appendOnly, s.save)...)
	if ember.Port == 0 {
		if refusal := lastLine(ember.Log.String()); ember.Wait() != 1 || !strings.Contains(strings.ToLower(refusal), "move ") {
			s.t.Fatalf("%s\nEmber names no remedy: %s", strings.Join(s.history, "\n"), refusal)
		}
		s.outcomes[refusedStart]++
		return false
	}
	e := servertest.Dial(s.t, ember.Address())
	nodetest.AwaitServed(s.t, e)
	want, got := s.keysOf(r), s.keysOf(e)
	hasRestored := restored != nil && slices.Equal(want, restored)
	hasDropped := !hasRestored && !slices.Equal(want, s.keys)
	same = slices.Equal(got, want)
	switch {
	case same && hasRestored:
		s.outcomes[sameRestore]++
	case same:
		s.outcomes[sameKeys]++
	case len(want) == 0, hasDropped && !isSwitch && slices.Equal(got, s.keys):
		s.outcomes[keptKeys]++
	default:
		s.t.Fatalf("%s\nRedis has %v, Ember has %v, and both had %v\n%s", strings.Join(s.history, "\n"), want, got, s.keys, ember.Log)
	}
	if same {
		s.use(r, e)
	}
	if status := ember.Stop(syscall.SIGTERM); status != 0 {
		s.t.Fatalf("%s\nexit status %d:\n%s", strings.Join(s.history, "\n"), status, ember.Log)
	}
	return same
}

// use sends the same commands to Redis and, after the switch, to Ember.
func (s *sequence) use(clients ...*servertest.Client) {
	send := func(args ...string) {
		s.note("  %q", args)
		for _, c := range clients {
			c.Expect("OK", args...)
			servertest.Await(s.t, "no rewrite runs", func() bool {
				info := c.Call("INFO", "persistence")
				return strings.Contains(info, "aof_rewrite_in_progress:0") && !strings.Contains(info, "aof_rewrite_scheduled:1")
			})
		}
	}
	for range 3 {
		s.written++
		send("SET", fmt.Sprint("key", s.written), "v")
		switch s.random.IntN(12) {
		case 0, 1, 2, 3:
			send("SAVE")
			b := directoryBackup{redisDir: copyOf(s.t, s.redisDir), keys: s.keysOf(clients[0])}
			b.emberDump = readFile(s.t, filepath.Join(s.redisDir, "dump.rdb"))
			if len(clients) > 1 {
				b.emberDump = readFile(s.t, filepath.Join(s.emberDir, "dump.rdb"))
			}
			s.note("  backup %d", len(s.backups))
			s.backups = append(s.backups, b)
		case 4:
			send("CONFIG", "SET", "appendonly", []string{"yes", "no"}[s.random.IntN(2)])
		case 5:
			send("CONFIG", "SET", "save", []string{"", "3600 1"}[s.random.IntN(2)])
		}
	}
	s.keys = s.keysOf(clients[0])
}
