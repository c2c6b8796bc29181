package engine_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// A tally is a real member that counts the writes of each slot. It has no locks, so the race
// detector checks what State promises.
type tally struct {
	*engine.Member
	options engine.Options
	counts  [engine.Slots]uint64
	// blobs make the state larger.
	blobs [engine.Slots][]byte
	// delay is how long Export and Import take for slowKey.
	delay   time.Duration
	imports atomic.Int64
}

const slowKey = "slow"

func (s *tally) apply(slot int, entry []byte) []byte {
	switch {
	case string(entry) == "panic":
		panic("Apply fails")
	case bytes.HasPrefix(entry, []byte("sleep ")):
		duration, _ := time.ParseDuration(string(entry[len("sleep "):]))
		time.Sleep(duration) //nolint:forbidigo // a real timeout must pass
	case len(entry) > 1000:
		s.blobs[slot] = entry
	}
	s.counts[slot]++
	return binary.BigEndian.AppendUint64(nil, s.counts[slot])
}

func (s *tally) slowDown(slot int) {
	if slot == engine.SlotOf(slowKey) {
		time.Sleep(s.delay) //nolint:forbidigo // a real timeout must pass
	}
}

func (s *tally) export(_ context.Context, slot int, w io.Writer) error {
	if s.counts[slot] == 0 {
		return nil
	}
	header := []uint64{s.counts[slot], uint64(len(s.blobs[slot]))}
	s.slowDown(slot)
	if err := binary.Write(w, binary.BigEndian, header); err != nil {
		return err
	}
	_, err := w.Write(s.blobs[slot])
	return err
}

func (s *tally) load(_ context.Context, slot int, r io.Reader) error {
	s.slowDown(slot)
	var header [2]uint64
	if err := binary.Read(r, binary.BigEndian, &header); err != nil {
		return err
	}
	s.counts[slot], s.blobs[slot] = header[0], make([]byte, header[1])
	_, err := io.ReadFull(r, s.blobs[slot])
	s.imports.Add(1)
	return err
}

func (s *tally) drop(_ context.Context, slot int) error {
	s.counts[slot], s.blobs[slot] = 0, nil
	return nil
}

// startTally starts a member, which joins through seed unless that is nil.
func startTally(t testing.TB, replicas int, zone string, delay time.Duration, seed *tally) *tally {
	options := engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Replicas: replicas, Zone: zone, Secret: strings.Repeat("s", 16)}
	if seed != nil {
		options.Seeds = []string{seed.options.Address}
	}
	return startTallyWith(t, options, delay)
}

func startTallyWith(t testing.TB, options engine.Options, delay time.Duration) *tally {
	t.Helper()
	return (&tally{options: options, delay: delay}).start(t)
}

func (s *tally) start(t testing.TB) *tally {
	t.Helper()
	options := s.options
	options.State = &engine.State{Apply: s.apply, Export: s.export, Import: s.load, Drop: s.drop}
	var err error
	if s.Member, err = engine.Start(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	for _, info := range s.View().Members {
		if info.ID == s.View().Self {
			s.options.Address = info.Address.String()
		}
	}
	return s
}

func awaitInSync(t testing.TB, members ...*tally) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, m := range members {
		if err := m.WaitInSync(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *tally) add(ctx context.Context, key string) (uint64, error) {
	result, err := s.Write(ctx, key, nil)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(result), nil
}

// keepWriting makes writers add to a key each, until stop is called. That returns the number of
// writes by key.
func keepWriting(t testing.TB, s *tally, keys ...string) (stop func() []uint64) {
	var stopped atomic.Bool
	var writers sync.WaitGroup
	counts := make([]uint64, len(keys))
	for i, key := range keys {
		writers.Go(func() {
			for ; !stopped.Load(); time.Sleep(2 * time.Millisecond) { //nolint:forbidigo // it sets the rate
				var err error
				if counts[i], err = s.add(t.Context(), key); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() []uint64 {
		stopped.Store(true)
		writers.Wait()
		return counts
	}
}

// Each function takes longer than a replica waits for its primary.
func TestRaceSlowExportAndImportCauseNoFailover(t *testing.T) {
	t.Parallel()
	const delay = 2 * time.Second
	a := startTally(t, 1, "", delay, nil)
	keys := []string{slowKey, "a", "b"}
	if _, err := a.add(t.Context(), slowKey); err != nil {
		t.Fatal(err)
	}
	stop := keepWriting(t, a, keys...)
	b := startTally(t, 1, "", delay, a)
	awaitInSync(t, b)
	counts := stop()
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	for i, key := range keys {
		var count uint64
		if err := b.Read(t.Context(), key, func() { count = b.counts[engine.SlotOf(key)] }); err != nil || count != counts[i] {
			t.Errorf("the replica has %d for %s, with %v, want %d", count, key, err, counts[i])
		}
	}
	if _, err := a.add(t.Context(), "a"); !strings.Contains(err.Error(), string(b.View().Self)) {
		t.Errorf("the closed member says %v", err)
	}
}

// One call, and then the queue of many, takes longer than a replica waits for its primary.
func TestSlowApplyCausesNoFailover(t *testing.T) {
	t.Parallel()
	var log lockedLog
	a := startTallyWith(t, engine.Options{
		Address: "127.0.0.1:0", Dir: t.TempDir(), Replicas: 1, Secret: strings.Repeat("s", 16),
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}, 0)
	b := startTally(t, 1, "", 0, a)
	awaitInSync(t, b)
	epoch := a.View().Owner("a").Epoch
	for _, entries := range [][]string{{"sleep 2500ms"}, slices.Repeat([]string{"sleep 10ms"}, 300)} {
		var writers sync.WaitGroup
		for _, entry := range entries {
			writers.Go(func() {
				if _, err := a.Write(t.Context(), "a", []byte(entry)); err != nil {
					t.Error(err)
				}
			})
		}
		writers.Wait()
	}
	if now := b.View().Owner("a").Epoch; now != epoch || a.Stats().InSync != 2 {
		t.Errorf("the epoch has gone from %d to %d, with %+v", epoch, now, a.Stats())
	}
	a.Close()
	if want := fmt.Sprint("Apply of slot ", engine.SlotOf("a")); !strings.Contains(log.text.String(), want) {
		t.Errorf("the log lacks %q:\n%s", want, &log.text)
	}
}

// The last caller sends the writes of those before it, although it has none itself.
func TestRaceQueuedWritesAreSentByTheLastCaller(t *testing.T) {
	a := startTally(t, 1, "", 0, nil)
	awaitInSync(t, startTally(t, 1, "", 0, a))
	for _, ending := range []string{"returns", "is cancelled", "panics"} {
		var callers sync.WaitGroup
		last, cancel := context.WithCancel(t.Context())
		queue := func(call func()) {
			before := a.Queued()
			callers.Go(call)
			for a.Queued() == before {
				runtime.Gosched()
			}
		}
		var queueing sync.Once
		err := a.Read(t.Context(), "b", func() { // it holds the turnstile
			queueing.Do(func() {
				queue(func() {
					if _, err := a.add(t.Context(), "a"); err != nil {
						t.Error(err)
					}
				})
				queue(func() {
					defer func() { _ = recover() }()
					_ = a.Read(last, "b", func() {
						if ending == "panics" {
							panic("the read fails")
						}
					})
				})
				if ending == "is cancelled" {
					cancel()
				}
			})
		})
		callers.Wait()
		cancel()
		if err != nil || a.HasDeferredStep() {
			t.Errorf("the last caller %s: a step is still deferred, or the read has failed with %v", ending, err)
		}
	}
}

// A refused caller makes the step for the writes before it, and that step may end what it waits for.
func TestRefusedCallerIsWokenByItsOwnStep(t *testing.T) {
	a := startTally(t, 1, "", 0, nil)
	awaitInSync(t, startTally(t, 1, "", 0, a), a)
	select {
	case <-a.RefuseUntilStep(t.Context()):
	default:
		t.Error("the caller still waits for an Export that has ended")
	}
}

type lockedLog struct {
	sync.Mutex
	text strings.Builder
}

func (l *lockedLog) Write(data []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(data)
}

func TestWriteAndReadAddressASlot(t *testing.T) {
	a := startTally(t, 1, "", 0, nil)
	slot := engine.SlotOf("a")
	if _, err := a.WriteSlot(t.Context(), slot, nil); err != nil {
		t.Fatal(err)
	}
	var count uint64
	if err := a.ReadSlot(t.Context(), slot, func() { count = a.counts[slot] }); err != nil || count != 1 {
		t.Errorf("the slot has %d, with %v", count, err)
	}
	for _, slot := range []int{-1, engine.Slots} {
		_, err := a.WriteSlot(t.Context(), slot, nil)
		expectError(t, err, "is not a slot")
		expectError(t, a.ReadSlot(t.Context(), slot, nil), "is not a slot")
	}
}

func TestWriteSaysWhatItWaitsFor(t *testing.T) {
	a := startTally(t, 2, "", 0, nil)
	if err := a.Read(t.Context(), "a", func() {}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := a.add(ctx, "a")
	if expectError(t, err, "a second member"); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, engine.ErrUnknown) {
		t.Errorf("the error %v does not say that the write has had no effect", err)
	}
}

func TestEntryPastTheLimitIsRefused(t *testing.T) {
	a := startTally(t, 1, "", 0, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tooLarge := make([]byte, engine.MaxEntry+1)
	for range 2000 { // a refused write must not keep one of the 1,024 places
		if _, err := a.Write(ctx, "a", tooLarge); !errors.Is(err, engine.ErrEntryTooLarge) {
			t.Fatalf("an entry past the limit gives %v", err)
		}
	}
	if result, err := a.Write(t.Context(), "a", make([]byte, engine.MaxEntry)); err != nil || binary.BigEndian.Uint64(result) != 1 {
		t.Errorf("an entry at the limit gives the count %v, with %v", result, err)
	}
}

func TestMemberStopsIfApplyPanics(t *testing.T) {
	a := startTally(t, 1, "", 0, nil)
	func() {
		defer func() { _ = recover() }() // as an HTTP server does
		_, _ = a.Write(t.Context(), "a", []byte("panic"))
	}()
	if err := a.Read(t.Context(), "a", func() {}); !errors.Is(err, engine.ErrNotRunning) {
		t.Errorf("a read gives %v", err)
	}
	expectError(t, a.Close(), "Apply has panicked")
}

// Each zone stands for a process with two members.
func TestPrimariesSpreadOverTheMachinesAgain(t *testing.T) {
	t.Parallel()
	members := []*tally{startTally(t, 1, "a", 0, nil)}
	for _, zone := range []string{"b", "a", "b"} {
		members = append(members, startTally(t, 1, zone, 0, members[0]))
	}
	awaitSpread := func() {
		for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) { //nolint:forbidigo // it polls
			owned := map[string]int{}
			for _, m := range members {
				if stats := m.Stats(); stats.InSync == 2 {
					owned[m.options.Zone] += stats.Slots
				}
			}
			if min(owned["a"], owned["b"]) > 8000 {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("the zones have %v slots", owned)
			}
		}
	}
	awaitSpread()
	for _, i := range []int{0, 2} {
		members[i].Close()
		members[i] = startTallyWith(t, members[i].options, 0)
		awaitInSync(t, members[i])
	}
	awaitSpread()
}

func startShard(b *testing.B) *tally {
	primary := startTally(b, 2, "", 0, nil)
	awaitInSync(b, startTally(b, 2, "", 0, primary), startTally(b, 2, "", 0, primary))
	return primary
}

// BenchmarkReplicated runs a primary and two replicas in this process.
func BenchmarkReplicated(b *testing.B) {
	primary, entry := startShard(b), make([]byte, 100)
	var keys []string
	for i := range 1024 {
		keys = append(keys, "user:"+strconv.Itoa(i))
	}
	run := func(name string, callers int, call func(key string) error) {
		b.Run(name, func(b *testing.B) {
			var next atomic.Int64
			var all sync.WaitGroup
			b.ReportAllocs()
			for range callers {
				all.Go(func() {
					for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
						if err := call(keys[int(i)%len(keys)]); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
		})
	}
	write := func(key string) error { _, err := primary.Write(b.Context(), key, entry); return err }
	run("Write/writers=1", 1, write)
	run("Write/writers=64", 64, write)
	run("Write/writers=3000", 3000, write)
	run("Read", 1, func(key string) error { return primary.Read(b.Context(), key, func() {}) })
}

// BenchmarkFullSync copies a gigabyte to a new replica under writes. It reports the most memory
// that both members need meanwhile, beyond the two copies of the state.
func BenchmarkFullSync(b *testing.B) {
	const slotSize = 64 << 10
	liveBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for b.Loop() {
		b.StopTimer()
		primary, filled := startTally(b, 1, "", 0, nil), map[int]bool{}
		for i := 0; len(filled) < engine.Slots; i++ {
			if key := strconv.Itoa(i); !filled[engine.SlotOf(key)] {
				filled[engine.SlotOf(key)] = true
				if _, err := primary.Write(b.Context(), key, make([]byte, slotSize)); err != nil {
					b.Fatal(err)
				}
			}
		}
		before, stop := liveBytes(), keepWriting(b, primary, "a", "b", "c", "d")
		b.StartTimer()
		replica := startTally(b, 1, "", 0, primary)
		var most int64
		for ; replica.Stats().InSync < 2; time.Sleep(50 * time.Millisecond) { //nolint:forbidigo // it samples
			state := replica.imports.Load() * slotSize // it is read first, so the result errs upward
			most = max(most, liveBytes()-before-state)
		}
		stop()
		b.ReportMetric(float64(most)/(1<<20), "extra-MiB")
	}
}
