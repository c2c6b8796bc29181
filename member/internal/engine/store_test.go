package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/transport"
)

// This file has a simulated service whose state moves, and its clients.

const storePort = 80

// storeKeys are the keys of the store. Each has a slot of its own, which is a file with its value.
var storeKeys = []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"}

var keyOfSlot = func() (keys [engine.Slots]string) {
	for _, key := range storeKeys {
		keys[engine.SlotOf(key)] = key
	}
	return keys
}()

// An operation reads a key, or writes it.
type operation struct {
	key, value string
	writes     bool
}

// stores is a cluster of stores.
type stores struct {
	*cluster
	history history.History[operation, string]
	// startsEmpty sets State.StartEmpty, and skipsSync plants a bug in Import.
	startsEmpty, skipsSync bool
	// syncsOnce leaves the sync of the directory to State.Sync, and omitsSync plants a bug by not setting that.
	syncsOnce, omitsSync bool
	// fail, if not nil, is called first by each function of a store. Its error is the result.
	fail func(host, function string) error
	// answered and asked count the clients' operations, and emptied the keys that have started empty.
	answered, asked, emptied int
	// quiet stops the clients.
	quiet bool
}

func newStores(seed uint64, size int) *stores {
	s := &stores{cluster: newCluster(seed, 0)}
	s.options.Lease, s.options.FailureTimeout = time.Second, 2*time.Second
	for i := range size {
		s.addStore(fmt.Sprint("m", i+1))
	}
	return s
}

func (s *stores) addStore(name string) {
	s.names = append(s.names, name)
	s.AddHost(name, sim.ProgramFunc(s.bootStore), sim.HostOptions{RestartDelay: 300 * time.Millisecond})
}

// A store serves "get KEY" and "put KEY VALUE", one request on a stream. It replies "ok VALUE",
// "moved ADDRESS" or "refused".
type store struct {
	service
	all   *stores
	bus   transport.Bus
	lines map[transport.StreamID]string
	// waiting are the requests that have not been admitted yet.
	waiting []*request
	// running counts the admitted requests of each key.
	running map[string]int
	timers  []func()
}

type request struct {
	operation
	stream transport.StreamID
	end    time.Duration
}

func (s *stores) bootStore(h *sim.Host) sim.Process {
	st := &store{all: s, lines: map[transport.StreamID]string{}, running: map[string]int{}}
	options := s.optionsOf(h)
	options.State = &engine.State{Export: st.export, Import: st.load, Drop: st.drop, Timeout: 2 * time.Second}
	if s.startsEmpty {
		options.State.StartEmpty = st.startEmpty
	}
	if s.syncsOnce && !s.omitsSync {
		options.State.Sync = st.sync
	}
	if options.Replicas > 0 { // only by mistake, so there are no entries
		options.State.Apply = func(int, []byte) []byte { return nil }
	}
	p, err := engine.Boot(h, options)
	if err := errors.Join(err, h.Disk().Sync()); err != nil { // an earlier boot may have renamed a file
		h.Crash(err.Error())
		return idle{}
	}
	st.service, st.bus = service{p, h, s.cluster}, h.Listen(storePort)
	p.SlowDown(16, st.soon)
	return st
}

// soon calls f after a few milliseconds.
func (st *store) soon(f func()) { st.after(st.host.Random("store").Exponential(3*time.Millisecond), f) }

func (st *store) after(delay time.Duration, f func()) {
	st.host.After(delay, uint64(len(st.timers)))
	st.timers = append(st.timers, f)
}

func (st *store) Handle(e sim.Event) {
	switch {
	case e.Kind == sim.EventTimer:
		st.timers[e.Token]()
	case e.Kind == sim.EventInput && st.host.Random("store").IntN(2) == 0:
		slot, _ := strconv.Atoi(e.Args[2])
		st.holdLong(keyOfSlot[slot])
	case e.Port == storePort && e.Kind == sim.EventStreamData:
		if st.lines[e.Stream] += string(e.Data); strings.HasSuffix(st.lines[e.Stream], "\n") {
			words := append(strings.Fields(st.lines[e.Stream]), "")
			o := operation{key: words[1], value: words[2], writes: words[0] == "put"}
			st.waiting = append(st.waiting, &request{o, e.Stream, st.host.Now() + 2*time.Second})
		}
	}
	st.service.Handle(e)
	st.waiting = slices.DeleteFunc(st.waiting, st.admit)
}

// holdLong is a slow request for a key, so that a move has to wait.
func (st *store) holdLong(key string) {
	if release, err := st.Acquire(key); err == nil {
		st.running[key]++
		st.after(30*time.Millisecond, func() {
			st.running[key]--
			release()
		})
	}
}

// admit reports whether a request has stopped waiting.
func (st *store) admit(r *request) bool {
	reply := func(text string) { st.bus.SendStream(r.stream, []byte(text+"\n")) }
	release, err := st.Acquire(r.key)
	if other, ok := errors.AsType[*engine.NotOwnerError](err); ok {
		reply("moved " + other.Owner.Address.Addr().String())
		return true
	}
	if err != nil {
		if st.host.Now() >= r.end {
			reply("refused")
		}
		return st.host.Now() >= r.end
	}
	st.running[r.key]++
	st.soon(func() {
		value, err := st.read(r.key)
		if r.writes && err == nil {
			value, err = "", st.write(r.key, r.value, true)
		}
		if err != nil {
			st.host.Crash(err.Error())
			return
		}
		reply("ok " + value)
		st.running[r.key]--
		release()
	})
	return true
}

func (st *store) read(key string) (string, error) {
	file, err := st.host.Disk().Open("key-" + key)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return "", err
	}
	value, err := io.ReadAll(io.NewSectionReader(file, 0, size))
	return string(value), err
}

func (st *store) write(key, value string, syncs bool) error {
	if err := st.replace(key, value, syncs); err != nil {
		return err
	}
	return st.host.Disk().Sync()
}

// replace replaces a key's file, without a sync of the directory.
func (st *store) replace(key, value string, syncs bool) error {
	disk := st.host.Disk()
	if err := disk.Remove("new"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := disk.Create("new")
	if err != nil {
		return err
	}
	defer file.Close()
	if err = file.Append([]byte(value)); err == nil && syncs {
		err = file.Sync()
	}
	if err == nil {
		err = disk.Rename("new", "key-"+key)
	}
	st.host.CrashPoint("store")
	return err
}

func (st *store) sync(context.Context) error {
	st.host.CrashPoint("store")
	return st.host.Disk().Sync()
}

// enter begins a function of State. It returns the key of the slot, or "" if there is nothing to do.
func (st *store) enter(function string, slot int) (key string, err error) {
	if key = keyOfSlot[slot]; key != "" && st.running[key] > 0 {
		st.all.Fail(sim.Violation, "exclusion", fmt.Sprintf("%s runs during a request for %s", function, key))
	}
	if key != "" && st.all.fail != nil {
		if err := st.all.fail(st.host.Name(), function); err != nil {
			return "", err
		}
	}
	return key, nil
}

func (st *store) export(_ context.Context, slot int, w io.Writer) error {
	key, err := st.enter("Export", slot)
	if key == "" {
		return err
	}
	value, err := st.read(key)
	if err == nil {
		_, err = io.WriteString(w, value)
	}
	return err
}

func (st *store) load(_ context.Context, slot int, r io.Reader) error {
	key, err := st.enter("Import", slot)
	if key == "" {
		return err
	}
	if old, _ := st.read(key); old != "" {
		st.all.Fail(sim.Violation, "import", fmt.Sprintf("%s is imported over %q", key, old))
	}
	value, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if st.all.syncsOnce {
		return st.replace(key, string(value), !st.all.skipsSync)
	}
	return st.write(key, string(value), !st.all.skipsSync)
}

func (st *store) drop(ctx context.Context, slot int) error {
	key, err := st.enter("Drop", slot)
	if key == "" {
		return err
	}
	if err := st.host.Disk().Remove("key-" + key); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if st.all.syncsOnce {
		return nil
	}
	return st.sync(ctx)
}

// startEmpty enters the loss of a key into the history, so that no other loss is excused.
func (st *store) startEmpty(_ context.Context, slot int) error {
	key, err := st.enter("StartEmpty", slot)
	if key != "" {
		st.all.emptied++
		st.all.history.Client(st.host).Call(operation{key: key, writes: true}).Return("")
	}
	return err
}

// A storeClient makes one request at a time, and follows redirects.
type storeClient struct {
	all     *stores
	host    *sim.Host
	bus     transport.Bus
	input   operation
	pending *history.Operation[operation, string]
	stream  transport.StreamID
	reply   string
	// end is when the client gives its operation up, or begins the next.
	end time.Duration
}

func (s *stores) addClients(count int) {
	for i := range count {
		s.AddHost(fmt.Sprint("client", i+1), sim.ProgramFunc(func(h *sim.Host) sim.Process {
			return &storeClient{all: s, host: h, bus: h.Listen(storePort), end: h.Now()}
		}), sim.HostOptions{})
	}
}

func (c *storeClient) NextDeadline() time.Duration { return c.end }

func (c *storeClient) Handle(e sim.Event) {
	switch {
	case e.Kind == sim.EventDeadline:
		c.begin()
	case e.Stream != c.stream || c.pending == nil:
	case e.Kind == sim.EventStreamClosed && errors.Is(e.Reason, transport.ErrRefused):
		c.pending.Refuse()
		c.pause()
	case e.Kind == sim.EventStreamClosed:
		c.pause()
	case e.Kind == sim.EventStreamData:
		if c.reply += string(e.Data); strings.HasSuffix(c.reply, "\n") {
			c.onReply(strings.TrimSuffix(c.reply, "\n"))
		}
	}
}

func (c *storeClient) begin() {
	if c.pause(); c.all.quiet {
		return
	}
	source := c.host.Random("client")
	c.all.asked++
	c.input = operation{key: storeKeys[source.IntN(len(storeKeys))], writes: source.IntN(2) == 0}
	if c.input.writes { // some values fill more than the window
		c.input.value = fmt.Sprint(c.all.asked, strings.Repeat(".", []int{0, 0, 30, 400}[source.IntN(4)]))
	}
	c.pending, c.end = c.all.history.Client(c.host).Call(c.input), c.host.Now()+3*time.Second
	c.send(c.all.Host(c.all.names[source.IntN(len(c.all.names))]).Address())
}

func (c *storeClient) send(to netip.Addr) {
	c.bus.CloseStream(c.stream)
	c.stream, c.reply = c.bus.OpenStream(netip.AddrPortFrom(to, storePort)), ""
	verb := map[bool]string{false: "get", true: "put"}[c.input.writes]
	c.bus.SendStream(c.stream, fmt.Appendln(nil, verb, c.input.key, c.input.value))
}

func (c *storeClient) onReply(reply string) {
	switch status, text, _ := strings.Cut(reply, " "); status {
	case "moved":
		c.send(netip.MustParseAddr(text))
		return
	case "ok":
		c.all.answered++
		c.pending.Return(text)
	default:
		c.pending.Refuse()
	}
	c.pause()
}

func (c *storeClient) pause() {
	c.bus.CloseStream(c.stream)
	c.pending, c.end = nil, c.host.Now()+c.host.Random("client").Exponential(30*time.Millisecond)
}
