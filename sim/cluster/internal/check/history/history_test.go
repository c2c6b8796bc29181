package history

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

func start(t *testing.T) (*factstest.Run, *factstest.Node) {
	run := factstest.New(t, 1).Start(func(run *facts.Run) { run.Ended.Subscribe(Record(run).Judge) })
	return run, run.Fakes[0]
}

func set(n *factstest.Node, value string) *facts.Operation {
	return n.Answer("SET k "+value, "OK", factstest.Set("k", value))
}

func TestWrongReplyIsNotLinearizable(t *testing.T) {
	for reply, check := range map[string]string{"2": "", "1": "linearizability", "": "linearizability"} {
		run, n := start(t)
		set(n, "1")
		set(n, "2")
		n.Answer("GET k", reply)
		run.Finish()
		run.Expect(check, "")
	}
}

func TestRedirectedReadBeginsWithItsLastAttempt(t *testing.T) {
	run, n := start(t)
	set(n, "1")
	read := n.Answer("GET k", "")
	read.Call = 0
	redirected := facts.Attempt{Connection: read.Attempts[0].Connection, Harmless: true}
	read.Attempts = append([]facts.Attempt{redirected}, read.Attempts...)
	run.Finish()
	run.Expect("linearizability", "")
}

func TestReadFollowsAWriteThatReturnsAtItsCall(t *testing.T) {
	for early, check := range map[time.Duration]string{0: "linearizability", 1: ""} {
		run, n := start(t)
		returned := set(n, "1").Return
		read := n.Answer("GET k", "")
		read.Call = returned - early
		read.Attempts[0].At = read.Call
		run.Finish()
		run.Expect(check, "")
	}
}

// A loss excuses one rollback of the writes that it covers, to the data that survived.
func TestLossAllowsOneRollback(t *testing.T) {
	for name, change := range map[string]func(*factstest.Node, *facts.Loss){
		"":                         func(*factstest.Node, *facts.Loss) {},
		"a loss of other slots":    func(_ *factstest.Node, loss *facts.Loss) { loss.Slots = slots.Set{} },
		"a loss of another kind":   func(_ *factstest.Node, loss *facts.Loss) { loss.Loss = spec.Loss{} },
		"writes that did wait":     func(n *factstest.Node, _ *facts.Loss) { n.Facts.Settings.ReplicationAck = settings.AckInSync },
		"a longer log was ignored": func(_ *factstest.Node, loss *facts.Loss) { loss.Refusal = "no" },
	} {
		run, n := start(t)
		loss := &facts.Loss{Slots: slots.All(), Shard: n.Facts.Shard().ID}
		run.Oracle.Allow(&loss.Loss, spec.Recovery{Shard: loss.Shard, Async: true})
		n.Facts.Settings.ReplicationAck = "async"
		change(n, loss)
		set(n, "1")
		n.Tick()
		n = run.Boot(0)
		n.Facts.LossAllowed.Emit(loss)
		n.Answer("GET k", "")
		run.Finish()
		if name != "" {
			run.Expect("acknowledged write", "was lost")
		} else if run.ExpectOK(); len(run.End.Lost) != 1 {
			t.Errorf("the losses are %q", run.End.Lost)
		}
	}
}

func TestKeyThatComesBackIsFound(t *testing.T) {
	run, n := start(t)
	expiring := factstest.Set("k", "1")
	expiring.ExpireAt = factstest.Epoch + 100
	n.Answer("SET k 1 PX 99", "OK", expiring)
	run.Clock = time.Second
	n.Answer("GET k", "")
	run.WallOffset = -time.Second
	n.Answer("GET k", "1")
	run.Finish()
	run.Expect("expiry", `key "k" came back`)
}

func TestRepliesThatContradictTheNodeAreFound(t *testing.T) {
	for check, change := range map[string]func(*facts.Operation){
		"harmless refusal": func(op *facts.Operation) { op.Attempts[0].Harmless = true },
		"idle transaction": func(op *facts.Operation) { op.Attempts[0].Idle = true },
		"refused deletion": func(op *facts.Operation) { op.Args[0], op.Attempts[0].Refusal = "DEL", "OOM no" },
		"complete log":     func(op *facts.Operation) { op.Attempts[0].Effective = false },
	} {
		run, n := start(t)
		change(set(n, "1"))
		run.Finish()
		run.Expect(check, "")
	}
}

func TestKeyInTransitMayBeEvictedButMustNotExpire(t *testing.T) {
	for limit, check := range map[int64]string{0: "deletion", 1: ""} {
		run := factstest.New(t, 1, 1)
		Record(&run.Run)
		source := run.Start().Fakes[0]
		source.Facts.Settings.Eviction.Policy, source.Facts.Settings.MaxMemory = keyspace.VolatileLRU, limit
		key := factstest.Set("k", "1")
		key.ExpireAt = factstest.Epoch + 10
		source.Answer("SET k 1", "OK", key)
		run.Open(key.Slot)
		source.InTransit = map[string]bool{"k": true}
		run.Clock = time.Second
		source.Apply(0, factstest.Delete("k"))
		run.Expect(check, "")
	}
}

// A node may delete only expired keys, and evictable ones while memory is short.
func TestUnjustifiedDeletionsAreFound(t *testing.T) {
	const now = factstest.Epoch + 2
	for _, test := range []struct {
		policy          keyspace.EvictionPolicy
		expireAt, limit int64
		check           string
	}{
		{0, now - 1, 0, ""}, {0, now, 1, "deletion"}, {0, 0, 1, "deletion"},
		{keyspace.AllKeysLRU, 0, 1, ""}, {keyspace.AllKeysLRU, 0, 1 << 30, "deletion"},
		{keyspace.VolatileLRU, now + 1, 1, ""}, {keyspace.VolatileLRU, 0, 1, "deletion"},
	} {
		run, n := start(t)
		n.Facts.Settings.Eviction.Policy, n.Facts.Settings.MaxMemory = test.policy, test.limit
		key := factstest.Set("k", "1")
		key.ExpireAt = test.expireAt
		n.Answer("SET k 1", "OK", key)
		n.Apply(0, factstest.Delete("k"))
		run.Expect(test.check, "")
		if test.policy == keyspace.AllKeysLRU && test.check == "" {
			n.Answer("GET k", "")
			run.Finish()
			run.ExpectOK()
		}
	}
}

// The ledger shows which member a node popped, even if the reply was lost.
func TestLostSPOPIsResolvedFromTheLedger(t *testing.T) {
	n := factstest.New(t, 1).Start().Fakes[0]
	n.Answer("SPOP s", "", &keyspace.Mutation{Kind: keyspace.Remove, Key: []byte("s"), Value: wire.AppendPrefixed(nil, []byte("b"))})
	op := *n.Answer("SPOP s", "", &keyspace.Mutation{Kind: keyspace.Remove, Key: []byte("s"), Value: wire.AppendPrefixed(nil, []byte("c"))})
	op.Answered = false
	if o := Model([]facts.Operation{op})[0]; o.Outcome != linearizability.OK || o.Reply.Text != "c" {
		t.Errorf("the checker got %v, %+v", o.Outcome, o.Reply)
	}
}

func TestOutdatedLibraryIsFound(t *testing.T) {
	for version, check := range map[int]string{2: "", 1: "library code"} {
		run := factstest.New(t, 1)
		journal := Record(&run.Run)
		n := run.Start().Fakes[0]
		loads := []*facts.LibraryLoad{
			{Sent: n.Execute(n.Connect()), Version: 1, Acknowledged: true}, {Sent: n.Execute(n.Connect()), Version: 2, Acknowledged: true},
		}
		calls := map[time.Duration]*facts.Operation{n.Execute(n.Connect()).Executed(): {Composed: &facts.Composed{Version: version}}}
		checkLibraryCode(journal, loads, journal.eventsByInstant(), calls)
		run.Expect(check, "")
		checkComposed(journal, &facts.End{History: facts.History{Operations: []facts.Operation{
			{Answered: true, Composed: &facts.Composed{}, Attempts: make([]facts.Attempt, 1)},
		}}}, nil)
		run.Expect("composed operation", "no node executed it")
	}
}

func TestTransactionThatIgnoresItsWatchIsFound(t *testing.T) {
	const key, input = "{t}~a", "compose multi watch={t}~a,1ms ; GET {t}~b"
	parsed, err := compose.Parse(strings.Fields(input))
	if err != nil {
		t.Fatal(err)
	}
	for want, meanwhile := range map[string]func(*factstest.Run, *factstest.Node){
		"":            func(_ *factstest.Run, n *factstest.Node) { set(n, "1") },
		"has changed": func(_ *factstest.Run, n *factstest.Node) { n.Execute(n.Connect(), factstest.Delete(key)) },
		"has expired": func(run *factstest.Run, _ *factstest.Node) { run.Clock += time.Second },
	} {
		run := factstest.New(t, 1)
		journal := Record(&run.Run)
		n := run.Start().Fakes[0]
		expiring := factstest.Set(key, "1")
		expiring.ExpireAt = factstest.Epoch + 100
		n.Execute(n.Connect(), expiring)
		watched := n.Execute(n.Connect())
		meanwhile(run, n)
		n.Answer(input, "").Composed = &facts.Composed{Operation: parsed, Watched: watched, Results: make([]compose.Result, 1)}
		traceLineage(journal, &run.End, journal.eventsByInstant())
		if want == "" {
			run.ExpectOK()
		} else {
			run.Expect("watch", want)
		}
	}
}

func TestHashWithoutLiveFieldsCannotExpireAfterItsWatch(t *testing.T) {
	const key, input = "{t}~a", "compose multi watch={t}~a,1ms ; GET {t}~b"
	parsed, err := compose.Parse(strings.Fields(input))
	if err != nil {
		t.Fatal(err)
	}
	for watchedAt, check := range map[time.Duration]string{time.Millisecond: "watch", 50 * time.Millisecond: ""} {
		run := factstest.New(t, 1)
		journal := Record(&run.Run)
		n := run.Start().Fakes[0]
		add, expireField := factstest.Set(key, ""), factstest.Set(key, "")
		add.Kind, add.Value = keyspace.Add, append([]byte{byte(keyspace.Hash)}, "\x01f\x01v"...)
		expireField.Kind = keyspace.ExpireFields
		expireField.AddFieldTime(factstest.Epoch+10, []byte("f"))
		expireKey := &keyspace.Mutation{Kind: keyspace.ExpireAt, Key: add.Key, Slot: add.Slot, ExpireAt: factstest.Epoch + 100}
		n.Execute(n.Connect(), add, expireField, expireKey)
		run.Clock = watchedAt
		watched := n.Execute(n.Connect())
		run.Clock += time.Second
		n.Answer(input, "").Composed = &facts.Composed{Operation: parsed, Watched: watched, Results: make([]compose.Result, 1)}
		traceLineage(journal, &run.End, journal.eventsByInstant())
		run.Expect(check, "")
	}
}

// The source of a migration loses a write, which brings the value 1 back. The target then writes 3,
// and has a loss that covers nothing by itself.
func TestLossesAtBothEndsMustBeOfOneMigration(t *testing.T) {
	for version, check := range map[uint64]string{1: "", 2: "acknowledged write"} {
		run, n := start(t)
		lose := func(shard topology.ShardID, version uint64, r spec.Recovery) {
			open := topology.OpenSlot{Slot: slots.Of([]byte("k")), Version: version}
			loss := &facts.Loss{Shard: shard, Slots: slots.All(), Open: []topology.OpenSlot{open}}
			run.Oracle.Allow(&loss.Loss, r)
			n = run.Boot(0)
			n.Facts.Ledger.Base = model.Contents{}
			n.Facts.Ledger.Base.Apply(factstest.Set("k", "1"))
			n.Facts.LossAllowed.Emit(loss)
		}
		set(n, "1")
		set(n, "2")
		lose(topology.ShardID{1}, 1, spec.Recovery{Takeover: true})
		set(n, "3")
		lose(topology.ShardID{2}, version, spec.Recovery{Async: true})
		n.Answer("GET k", "1")
		run.Finish()
		run.Expect(check, "")
	}
}

// A flush at the target of an open slot deletes a key for good only if the source lacks it. The
// source has failed over, which neither the target nor its old primary has learned.
func TestFlushAtTheTargetSparesTheKeysOfTheSource(t *testing.T) {
	for sourceHasKey, check := range map[bool]string{true: "", false: "acknowledged write"} {
		run := factstest.New(t, 2, 1).Replicate()
		run.Start(func(run *facts.Run) { run.Ended.Subscribe(Record(run).Judge) })
		deposed, source, target := run.Fakes[0], run.Fakes[1], run.Fakes[2]
		key := factstest.Set("k", "1")
		run.Open(key.Slot)
		old := target.Config
		run.Decide(factstest.InSync(old, source.ID()))
		deposed.Config, target.Config = old, old
		run.Reference = func() *topology.State { return old }
		deposed.Repl.Serving, source.Repl.Serving = true, true
		source.Repl.Term = 1

		set(source, "1")
		target.Facts.Ledger.Base = model.Contents{}
		target.Facts.Ledger.Base.Apply(key)
		target.Data.Apply(*key)
		if !sourceHasKey {
			source.Data.Apply(*factstest.Delete("k"))
		}
		flush := target.Execute(target.Connect(), &keyspace.Mutation{Kind: keyspace.FlushAll})
		run.End.Singles = []*facts.SingleCommand{{Sent: flush, Args: []string{"FLUSHALL"}, End: run.Clock}}
		source.Answer("GET k", "1")
		run.Finish()
		run.Expect(check, "")
	}
}

func TestHashExpiresWithItsLastField(t *testing.T) {
	for fields, check := range map[string]string{"\x01f\x01v": "", "\x01f\x01v\x01g\x01v": "deletion"} {
		run, n := start(t)
		add, expire := factstest.Set("k", ""), factstest.Set("k", "")
		add.Kind, add.Value = keyspace.Add, append([]byte{byte(keyspace.Hash)}, fields...)
		expire.Kind = keyspace.ExpireFields
		expire.AddFieldTime(factstest.Epoch+10, []byte("f"))
		n.Execute(n.Connect(), add, expire)
		run.Clock = time.Second
		n.Apply(0, factstest.Delete("k"))
		run.Expect(check, "")
	}
}

// The checker's model follows a node only to the versions that the guarantees allow.
func TestPorcupineSeesAForbiddenLoss(t *testing.T) {
	for _, test := range []struct {
		allowed, lossless bool
		want              linearizability.Verdict
	}{{true, false, linearizability.Legal}, {false, false, linearizability.Illegal}, {true, true, linearizability.Illegal}} {
		run, n := start(t)
		run.Lossless = test.lossless
		set(n, "1")
		n = run.Boot(0)
		if test.allowed {
			loss := &facts.Loss{Slots: slots.All()}
			run.Oracle.Allow(&loss.Loss, spec.Recovery{Takeover: true})
			n.Facts.LossAllowed.Emit(loss)
		}
		n.Answer("GET k", "")
		run.Finish()
		if got := run.End.Judgement.Verdict; got != test.want {
			t.Errorf("%+v: the history is %v", test, got)
		}
	}
}
