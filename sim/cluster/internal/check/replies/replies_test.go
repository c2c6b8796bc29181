package replies

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

func watch(run *facts.Run) { Watch(monitor.Watch(run)) }

// execute emits the step in which a node executes the command of a new client. The mutation may be
// nil.
func execute(n *factstest.Node, words string, mutation *keyspace.Mutation, effects ...core.Effect) {
	n.Step(&core.ClientOpened{})
	n.StepWith(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte(words + "\r\n")}}}, func() {
		n.Facts.Execute(0, 1, nil)
		if mutation != nil {
			n.Apply(1, mutation)
		}
	}, effects...)
}

func reply(text string) core.Effect {
	return core.Effect{Kind: core.Reply, Bytes: []byte(text + "\r\n")}
}

func TestReplyAwaitsTheDiskUnderAlways(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	run.Policy = settings.FsyncAlways
	n, set := run.Fakes[0], factstest.Set("a", "1")
	n.Load()
	n.Log.Pending = 1
	execute(n, "SET a 1", set, n.Record(set))
	n.Sync(reply("+OK"))
	run.ExpectOK()
	execute(n, "SET a 1", set, n.Record(set), reply("+OK"))
	run.Expect("committed reply", "under appendfsync always")
	n.Log.Pending = 0
	n.Tick()
	run.Expect("committed reply", "would answer a read")
}

func TestReadNeedsTheLease(t *testing.T) {
	run := factstest.New(t, 2).Replicate().Start(watch)
	n := run.Fakes[0]
	n.Repl.Serving = true
	execute(n, "PING", nil, reply("+PONG"))
	run.ExpectOK()
	execute(n, "GET a", nil, reply("$-1"))
	run.Expect("fresh reply", "no lease from node-2")
}

func TestWaitCountsOnlyReplicasThatHaveConfirmed(t *testing.T) {
	run := factstest.New(t, 2).Replicate().Start(watch)
	n := run.Fakes[0]
	n.Log.Pending = 1
	n.Apply(0, factstest.Set("a", "1"))
	execute(n, "WAIT 1 1", nil, reply(":0"))
	run.ExpectOK()
	execute(n, "WAIT 1 1", nil, reply(":1"))
	run.Expect("wait", "only 0 have confirmed")
}

func TestNodeWakesForATimeout(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n := run.Fakes[0]
	n.Deadline = time.Second
	execute(n, "BLPOP a 1", nil)
	run.ExpectOK()
	n.Deadline += 2 * timeoutSlack
	n.Tick()
	run.Expect("waiting", "after its timeout")
}

// A blocked command must be redirected in the next step.
func TestClientBlockedOnAForeignSlotIsFound(t *testing.T) {
	const write, read = "BLPOP a 0", "XREAD BLOCK 0 STREAMS a $"
	for _, test := range []struct {
		words string
		node  int
		check string
	}{
		{write, 0, ""},
		{write, 1, "blocked client"},
		{read, 0, ""},
		{read, 1, "blocked client"},
	} {
		run := factstest.New(t, 1, 1).Start(watch)
		n := run.Fakes[test.node]
		n.Deadline = time.Hour
		execute(n, test.words, nil)
		run.ExpectOK()
		n.Tick()
		run.Expect(test.check, "")
	}
}

func TestHiddenFieldNeedsTheFloor(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n, add, expire := run.Fakes[0], factstest.Set("a", ""), factstest.Set("a", "")
	add.Kind, add.Value = keyspace.Add, append([]byte{byte(keyspace.Hash)}, "\x01f\x01v\x01g\x01v"...)
	expire.Kind = keyspace.ExpireFields
	expire.AddFieldTime(factstest.Epoch+1, []byte("f"))
	n.Apply(0, add)
	n.Apply(0, expire)
	execute(n, "HLEN a", nil, reply(":2"))
	run.ExpectOK()
	run.Clock += time.Second
	execute(n, "HLEN a", nil, reply(":1"))
	run.Expect("expiry floor", "neither deleted")
}

func TestBlockedClientIsServedAtOnce(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n, push := run.Fakes[0], factstest.Set("a", "\x01v")
	push.Kind = keyspace.Insert
	n.Deadline = time.Hour
	execute(n, "BLPOP a 0", nil)
	run.ExpectOK()
	n.Apply(0, push)
	n.Tick()
	run.Expect("blocked client", `"a" is ready`)
}

func TestBlockedClientMayWaitUntilItsSlotIsReleased(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n, push := run.Fakes[0], factstest.Set("a", "\x01v")
	push.Kind = keyspace.Insert
	n.Deadline = time.Hour
	execute(n, "BLPOP a 0", nil)
	n.Migrating.Frozen = factstest.SlotSet(push.Slot)
	n.Apply(0, push)
	n.Tick()
	n.Tick()
	run.ExpectOK()
	n.Migrating.Frozen = factstest.SlotSet()
	n.Tick()
	n.Tick()
	run.Expect("blocked client", `"a" is ready`)
}

func TestNotificationAwaitsTheDiskUnderAlways(t *testing.T) {
	// An earlier PFMERGE that changed nothing may have published pfadd.
	for event, check := range map[string]string{"$3\r\nset": "committed reply", "$5\r\npfadd": ""} {
		run := factstest.New(t, 1).Start(watch)
		run.Policy = settings.FsyncAlways
		n, set := run.Fakes[0], factstest.Set("a", "1")
		n.Load()
		n.Log.Pending = 1
		execute(n, "SUBSCRIBE __keyspace@0__:a", nil)
		notification := reply(">3\r\n$7\r\nmessage\r\n$16\r\n__keyspace@0__:a\r\n" + event)
		n.StepWith(&core.ClientBatch{}, func() { n.Apply(0, set) }, n.Record(set), notification)
		run.Expect(check, "")
	}
}

func TestForgottenClientIsFound(t *testing.T) {
	drain := core.Effect{Kind: core.ReplyAndDrain, Bytes: []byte("+PONG\r\n")}
	for name, test := range map[string]struct {
		words   string
		effects []core.Effect
		check   string
	}{
		"answered":        {"PING", []core.Effect{reply("+PONG")}, ""},
		"no reply":        {"PING", nil, "answered"},
		"half a reply":    {"ECHO ab", []core.Effect{reply("$2")}, "answered"},
		"second of two":   {"PING\r\nPING", []core.Effect{reply("+PONG")}, "answered"},
		"output drains":   {"PING\r\nPING", []core.Effect{drain}, ""},
		"closed":          {"PING", []core.Effect{{Kind: core.CloseClient}}, ""},
		"open after QUIT": {"QUIT", []core.Effect{reply("+OK")}, "quit"},
	} {
		t.Run(name, func(t *testing.T) {
			run := factstest.New(t, 1).Start(watch)
			n := run.Fakes[0]
			execute(n, test.words, nil, test.effects...)
			run.ExpectOK()
			n.OwesNothing = true
			n.Tick()
			run.Expect(test.check, "")
		})
	}
}

func TestWriteAwaitsAnOverdueSync(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	run.Policy = settings.FsyncEverySecond
	n, set := run.Fakes[0], factstest.Set("a", "1")
	n.Load()
	record := n.Record(set)
	n.Tick(record)
	n.Facts.DataLogWritten.Emit(&record)
	run.Clock += spec.MaxUnsyncedAge - 1
	execute(n, "DEL b", nil)
	run.Clock++
	execute(n, "GET b", nil)
	run.ExpectOK()
	execute(n, "DEL b", nil)
	run.Expect("unsynced writes", "unsynced for 2s")
	n.Sync()
	execute(n, "DEL b", nil)
	run.ExpectOK()
}

func TestSwapIsAWriteToEveryKey(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	run.Policy = settings.FsyncAlways
	n := run.Fakes[0]
	n.Load()
	n.StepWith(&core.DeadlineReached{}, func() { n.Facts.ApplyMetadata(new(n.Data.Swap(0, 1))) })
	run.Expect("committed reply", "would answer a read")
}

func TestMovedClientMustBeAnswered(t *testing.T) {
	for _, answers := range []bool{true, false} {
		run := factstest.New(t, 2).Start(watch)
		old, next := run.Fakes[0], run.Fakes[1]
		old.Step(&core.ClientOpened{})
		old.Step(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte("PING\r\n")}}})
		old.Step(&core.ClientClosed{}, core.Effect{Kind: core.ReturnClient, Bytes: []byte("session")})
		next.OwesNothing = true
		if answers {
			next.Step(&core.ClientOpened{Session: "session"}, reply("+PONG"))
			run.ExpectOK()
		} else {
			next.Step(&core.ClientOpened{Session: "session"})
			run.Expect("answered", "has not answered ping")
		}
	}
}

// XREADGROUP records its consumer before it blocks. A redirect does not acknowledge that write.
func TestRedirectedConsumerAwaitsNoCommit(t *testing.T) {
	for text, check := range map[string]string{"-MOVED 15495 10.0.0.2:7000": "", "*-1": "committed reply"} {
		run := factstest.New(t, 1).Start(watch)
		run.Policy = settings.FsyncAlways
		n, consumer := run.Fakes[0], factstest.Set("a", "1")
		n.Load()
		n.Log.Pending = 1
		execute(n, "XREADGROUP GROUP g c BLOCK 0 STREAMS a >", consumer, n.Record(consumer), reply(text))
		run.Expect(check, "")
	}
}

// A pause or backpressure may hold a blocking command for longer than its timeout.
func TestTimeoutBeginsAtTheExecution(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n := run.Fakes[0]
	n.Step(&core.ClientOpened{})
	n.Step(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte("BLPOP a 1\r\n")}}})
	run.Clock = time.Minute
	n.Deadline = run.Clock + time.Second
	n.StepWith(&core.DeadlineReached{}, func() { n.Facts.Execute(0, 1, nil) })
	run.ExpectOK()
}
