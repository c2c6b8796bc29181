package migration

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The transcripts in testdata drive the source and the target of one slot. After each command the
// two exchange messages until both are idle. The output shows each message, each proposal, and a
// node's state whenever it changes: its phases, the status that operators see, and what commands
// wait for. Disks, raft and the clock move only when the script says so.
//
//	set NODE KEY...   writes keys
//	begin             commits the first attempt at an atomic migration
//	cancel NODE       cancels it
//	open, close       opens the slot for a key-by-key migration, or closes it at the source
//	migrate KEY...    runs MIGRATE
//	return            makes the target return its keys
//	ask KEY           makes the target look up a key, as for a command after ASKING
//	sync NODE         makes a node's data log durable
//	decide            applies the oldest proposal
//	restart NODE      restarts a node with all its keys, and commits its new boot
//	mute NODE, heal   loses a node's messages, or ends that
//	wait DURATION     advances the clock
//	keys              prints both nodes' keys
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &script{world: newWorld(t), shown: map[*end]string{}}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.t = t
			s.log.Reset()
			s.run(d)
			s.settle()
			return cmp.Or(strings.ReplaceAll(s.log.String(), tag, ""), "ok\n")
		})
	})
}

// tag puts a key into testSlot. The transcripts leave it out.
const tag = "{k}"

func tagged(key string) []byte { return []byte(tag + key) }

type script struct {
	*world
	log strings.Builder
	// muted is the node whose messages are lost, or nil.
	muted *end
	// shown is the state last printed for each node, and proposed the number of proposals printed.
	shown    map[*end]string
	proposed int
}

func (s *script) printf(format string, args ...any) { fmt.Fprintf(&s.log, format+"\n", args...) }

func (s *script) run(d *datadriven.TestData) {
	var args []string
	for _, arg := range d.CmdArgs {
		args = append(args, arg.Key)
	}
	from, to, at := s.ends()[0], s.ends()[1], Clock{Now: s.now}
	node := func() *end { return map[string]*end{"source": from, "target": to}[args[0]] }
	openSlot, _ := s.state.OpenSlotOf(testSlot)
	done := func(err error) { s.printf("the transfer's result: %v", cmp.Or[any](err, "OK")) }
	switch d.Cmd {
	case "set":
		for _, key := range args[1:] {
			node().Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: tagged(key), Value: []byte("1")})
		}
	case "begin":
		s.beginAtomic()
	case "cancel":
		node().cancel()
	case "open", "close":
		s.toggle()
	case "migrate":
		var keys [][]byte
		for _, key := range args {
			keys = append(keys, tagged(key))
		}
		from.MigrateKeys(at, openSlot, keys, time.Second, done)
	case "return":
		to.Return(at, openSlot, done)
	case "ask":
		to.Locate(at, testSlot, tagged(args[0]))
	case "sync":
		node().sync()
	case "decide":
		if s.proposed == 0 {
			s.t.Fatal("nothing is proposed")
		}
		s.proposed--
		if result := s.decide(0); result.Err != nil {
			s.printf("refused: %v", result.Err)
		}
	case "restart":
		s.start(topology.ShardID(node().id), node().space)
	case "mute":
		s.muted = node()
	case "heal":
		s.muted = nil
	case "wait":
		pause, err := time.ParseDuration(args[0])
		if err != nil {
			s.t.Fatal(err)
		}
		s.now += pause
	case "keys":
		for _, e := range s.ends() {
			s.printf("%s has %s", nameOf(e.id), keysOf(e))
		}
	default:
		s.t.Fatalf("unknown command %s", d.Cmd)
	}
}

// settle runs both nodes and delivers their messages until nothing changes.
func (s *script) settle() {
	for {
		s.showChanges()
		printed := s.log.Len()
		for _, e := range s.ends() {
			e.Advance(Clock{Now: s.now})
			s.showChanges()
			if err := e.Check(); err != nil {
				s.t.Fatal(err)
			}
		}
		if len(s.mail) > 0 {
			s.deliverOldest()
		} else if s.log.Len() == printed {
			return
		}
	}
}

func (s *script) deliverOldest() {
	p := s.mail[0]
	s.mail = s.mail[1:]
	if s.nodes[p.from] == s.muted {
		s.printf("%s → lost: %s", nameOf(p.from), describe(p.payload))
		return
	}
	s.printf("%s → %s: %s", nameOf(p.from), nameOf(p.to), describe(p.payload))
	if err := s.nodes[p.to].Receive(Clock{Now: s.now}, p.from, p.boot, p.payload); err != nil {
		s.t.Fatal(err)
	}
}

// showChanges prints the states that have changed and the new proposals.
func (s *script) showChanges() {
	for _, e := range s.ends() {
		if state := stateOf(e.Machine); state != s.shown[e] {
			s.shown[e] = state
			s.printf("  %s: %s", nameOf(e.id), cmp.Or(state, "idle"))
		}
	}
	for _, p := range s.proposals[s.proposed:] {
		s.printf("%s proposes: %v", nameOf(p.by.self), p.change)
	}
	s.proposed = len(s.proposals)
}

func nameOf(id wire.NodeID) string {
	if id == wire.NodeID(source) {
		return "source"
	}
	return "target"
}

func keysOf(e *end) (keys []string) {
	for _, key := range []string{"a", "b", "c"} {
		if e.has(tag + key) {
			keys = append(keys, key)
		}
	}
	return keys
}

var (
	kindNames     = []string{migrating: "migrating", purging: "purging", returning: "returning"}
	exportNames   = []string{"restarting", "copying", "following", "sealed", "committing", "ending"}
	importNames   = []string{"waiting", "copying", "following", "sealed", "ready"}
	transferNames = []string{"probing", "sending", "sent", "deleted", "returned"}
	sourceNames   = []string{"waiting", "fencing", "purging", "serving"}
	arrivalNames  = []string{"receiving", "syncing", "taken", "broken"}
)

// stateOf describes a machine's phases, its newest job, and the commands that wait.
func stateOf(m *Machine) string {
	parts := phasesOf(m)
	if jobs := m.Jobs(); len(jobs) > 0 {
		parts = append(parts, fmt.Sprintf("status %q", strings.TrimSuffix(jobs[0].State+": "+jobs[0].Message, ": ")))
	}
	if m.Frozen.Contains(testSlot) || m.Awaited.Contains(testSlot) || m.unverified.Contains(testSlot) {
		return strings.Join(append(parts, "all commands wait"), ", ")
	}
	for _, key := range []string{"a", "b", "c"} {
		if m.isHeld(testSlot, tagged(key)) {
			parts = append(parts, key+" waits")
		}
	}
	if m.Doubtful.Contains(testSlot) {
		parts = append(parts, "misses wait")
	}
	if m.Copied.Contains(testSlot) {
		parts = append(parts, "writes wait")
	}
	return strings.Join(parts, ", ")
}

// phasesOf names the phase of each export, import, transfer and arrival.
func phasesOf(m *Machine) (phases []string) {
	for _, e := range m.exports {
		phases = append(phases, "export "+exportNames[e.phase])
	}
	for _, i := range m.imports {
		phases = append(phases, "import "+importNames[i.phase])
	}
	for _, t := range m.transfers {
		phases = append(phases, fmt.Sprintf("transfer %s (%s)", transferNames[t.phase], kindNames[t.kind]))
	}
	for _, a := range m.arrivals {
		phases = append(phases, fmt.Sprintf("arrival %s (%s)", arrivalNames[a.phase], kindNames[a.kind]))
	}
	return phases
}

// describe returns a valid message as text. It leaves out the high bits of a transfer's number,
// which are those of the boot.
func describe(payload []byte) string {
	reader := wire.NewReader(payload)
	switch reader.Uint8() {
	case messageKeys:
		keys, _ := decodeKeys(&reader)
		return fmt.Sprintf("%s #%d at %d: %s", kindNames[keys.kind], uint8(keys.number), keys.offset, describeItems(keys.data))
	case messageKeysAnswer:
		answer, _ := decodeKeysAnswer(&reader)
		outcome := []string{inProgress: "in progress", taken: "taken", lost: "lost", refused: "refused"}[answer.outcome]
		return fmt.Sprintf("#%d %s", uint8(answer.number), outcome)
	case messageLookup:
		request, _ := decodeLookupRequest(&reader)
		return "look up " + request.prefix
	case messageLookupReply:
		reply, _ := decodeLookupReply(&reader)
		return []string{here: "here", absent: "absent", slotEmpty: "slot empty"}[reply.result]
	}
	m, _ := decodeMessage(payload)
	switch m.kind {
	case messageData:
		return fmt.Sprintf("attempt %d at %d: %s", m.attempt, m.offset, describeItems(m.data))
	case messageManifest:
		return fmt.Sprintf("manifest at %d: %s", m.offset, describeItems(m.data))
	case messageManifestAck:
		return fmt.Sprintf("has %d bytes of the manifest", m.offset)
	}
	flags := []string{flagDurable: ", durable", flagDurable | flagReady: ", ready", flagFailed: ", failed"}
	return fmt.Sprintf("has %d bytes%s", m.offset, flags[m.flags])
}

func describeItems(stream []byte) string {
	var items []string
	eachItem(stream, func(kind byte, body []byte) error {
		if kind != itemMutations {
			items = append(items, []string{itemPagesEnd: "end", itemSeal: "seal", itemResume: "resume", itemManifest: "keys"}[kind])
		}
		for kind == itemMutations && len(body) > 0 {
			mutation, size, err := keyspace.DecodeMutation(body)
			if err != nil {
				return err
			}
			items = append(items, mutation.String())
			body = body[size:]
		}
		return nil
	})
	return cmp.Or(strings.Join(items, ", "), "probe")
}
