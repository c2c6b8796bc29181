package clients

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

func start(t *testing.T, sizes ...int) (*factstest.Run, *factstest.Node) {
	run := factstest.New(t, sizes...).Start(func(run *facts.Run) { Watch(run, history.Record(run)) })
	return run, run.Fakes[0]
}

// Each story has the node's mutations, and the calls of a scan as "?" with the keys returned.
func TestScansAreChecked(t *testing.T) {
	const missing, surplus = "did not return", "which did not exist"
	for story, want := range map[string]string{
		"+a +b ?a ?b": "", "?": "", "+a ?a ?a": "", "+a +b ?a ?": missing, "+a +b ?a quit": "", "+a ?ac": surplus,
		"+a +b ?a -b ?": "", "+a +b ?a -b ?b": surplus, "+a ?a +b ?b": "", "+a ?a +b ?": "", "+a ?ab +b ?": surplus,
		"+a +b ?a -b +b ?": "", "+a +b ?a flush ?": "", "+a ? boot +b ?": "",
		"+b ~b ? later ?": "", "+b ~b ? ?": missing, "+b ~b ? later ?b": surplus, "+b ~b ? +b later ?": missing,
		"+b ? ~b later ?": "", "+b ~b ? later ? back ?": "",
		"+a +b ? >b ?a": "", "+a +b ? >b ?ab": surplus, "+a +b ? >b +b ?a": "",
		"match +a +b ?a": "", "match +a +b ?ab": surplus, "match +a +b ?": missing,
	} {
		run := factstest.New(t, 1).Start()
		n, scan := run.Fakes[0], &facts.Scan{Complete: true}
		for _, word := range strings.Fields(story) {
			switch key := word[1:]; {
			case word[0] == '+':
				n.Apply(0, factstest.Set(key, "v"))
			case word[0] == '-':
				n.Apply(0, factstest.Delete(key))
			case word[0] == '>':
				rename := factstest.Set(key, "{"+key+"}x")
				rename.Kind = keyspace.Rename
				n.Apply(0, rename)
			case word[0] == '~':
				expire := factstest.Delete(key)
				expire.Kind, expire.ExpireAt = keyspace.ExpireAt, factstest.Epoch+500
				n.Apply(0, expire)
			case word[0] == '?':
				scan.Steps = append(scan.Steps, facts.ScanStep{Sent: n.Execute(n.Connect()), Keys: strings.Split(key, "")})
			case word == "flush":
				n.Apply(0, &keyspace.Mutation{Kind: keyspace.FlushAll})
			case word == "boot":
				n = run.Boot(0)
			case word == "later":
				run.WallOffset = time.Second
			case word == "back":
				run.WallOffset = 0
			case word == "match":
				scan.Prefix = "a"
			case word == "quit":
				scan.Complete = false
			}
		}
		checkScans([]*facts.Scan{scan})
		if want == "" {
			run.ExpectOK()
		} else {
			run.Expect("scan", want)
		}
	}
}

func TestWrongInvalidationsAreFound(t *testing.T) {
	for invalidations, want := range []string{"sent no invalidation", "", "does not cache"} {
		run, n := start(t, 1)
		cache := &facts.Cache{Log: n.Connect(), Keys: []string{"k"}}
		cache.Events = append(cache.Events, facts.CacheEvent{Ordinal: n.Execute(cache.Log).Ordinal, Read: cache.Keys})
		n.Execute(n.Connect(), factstest.Set("k", "v"))
		cache.Events = append(cache.Events, slices.Repeat([]facts.CacheEvent{{Invalidated: cache.Keys}}, invalidations)...)
		cache.Events = append(cache.Events, facts.CacheEvent{Ordinal: n.Execute(cache.Log).Ordinal})
		checkCache(&run.Run, cache)
		if want == "" {
			run.ExpectOK()
		} else {
			run.Expect("tracking", want)
		}
	}
}

func TestMisdeliveredMessagesAreFound(t *testing.T) {
	for received, want := range map[string]string{"a b b": "twice", "a": "never arrived", "a b c": "never published",
		"b a": "arrived after"} {
		run, n := start(t, 1)
		s, publisher := &facts.Subscription{Log: n.Connect(), Channel: "news"}, n.Connect()
		s.Began = n.Execute(s.Log).Ordinal
		for _, text := range []string{"a", "b"} {
			run.End.Singles = append(run.End.Singles, &facts.SingleCommand{Sent: n.Execute(publisher), Args: []string{"PUBLISH", "news",
				text}})
		}
		s.Ended, s.Received = n.Execute(s.Log).Ordinal, []string{"a", "b"}
		run.End.Subscriptions = append(run.End.Subscriptions, s)
		run.Finish()
		run.ExpectOK()
		s.Received = strings.Fields(received)
		run.Finish()
		run.Expect("messages", want)
	}
}

func TestWorkDuringAPauseIsFound(t *testing.T) {
	run, n := start(t, 1)
	run.End.Singles = []*facts.SingleCommand{{Sent: n.Execute(n.Connect()), Args: strings.Fields("CLIENT PAUSE 100 WRITE")}}
	n.Answer("GET k", "")
	checkPauses(&run.Run, &run.End, []history.Deletion{{By: n.Facts, At: run.Clock, Urgent: true}})
	run.ExpectOK()
	checkPauses(&run.Run, &run.End, []history.Deletion{{By: n.Facts, At: run.Clock}})
	run.Expect("deletion", "despite")
	n.Answer("SET k v", "OK", factstest.Set("k", "v"))
	run.Finish()
	run.Expect("pause", "despite")
}

func TestMissingFunctionIsFound(t *testing.T) {
	run, n := start(t, 1)
	for _, call := range []facts.FunctionCall{{Library: 1}, {Library: 2, Missing: true}, {Library: 1, Missing: true}} {
		run.Finish()
		run.ExpectOK()
		call.Sent = n.Execute(n.Connect())
		call.SentAt = run.Clock
		run.FunctionCalled.Emit(&call)
	}
	run.Finish()
	run.Expect("functions", "lacked library 1")
}

func TestLostDatabaseIsFound(t *testing.T) {
	run, n := start(t, 1)
	for _, want := range [][2]string{{"", ""}, {"databases", "no earlier transaction left them so"}} {
		task := &facts.DatabaseTask{Sent: n.Execute(n.Connect()),
			Commands: [][]string{{"SELECT", "1"}, {"SET", model.DatabaseKeys[0], "v"}}}
		task.Replies, task.After = task.Before.Run(task.Commands)
		run.End.Databases = append(run.End.Databases, task)
		run.Finish()
		run.Expect(want[0], want[1])
	}
}

func TestRedirectLoopIsFound(t *testing.T) {
	run, n := start(t, 1, 1)
	run.Clock = time.Second
	n.Tick()
	run.RedirectLoop.Emit(&facts.RedirectLoop{Nodes: run.Nodes, Since: run.Clock - 1})
	run.ExpectOK()
	run.RedirectLoop.Emit(&facts.RedirectLoop{Nodes: run.Nodes, Since: run.Clock})
	run.Expect("redirects", "the nodes agree")
}

func TestSlowWriteAfterAShutdownIsFound(t *testing.T) {
	run, n := start(t, 1)
	run.LongestWrite = time.Millisecond
	n.Answer("SET k v", "OK", factstest.Set("k", "v"))
	run.Finish()
	run.ExpectOK()
	run.End.Shutdowns = []time.Duration{0}
	run.Finish()
	run.Expect("downtime", "took 2ms")
}

func TestWrongReadsAtAReplicaAreFound(t *testing.T) {
	for _, test := range []struct{ wait, value, check string }{
		{"WAIT", "v", ""}, {"WAIT", "", "wait"}, {"PING", "", "replica lag"}, {"PING", "w", "replica read"},
	} {
		run, n := start(t, 2)
		replica, write := run.Fakes[1], n.Answer("SET k v", "OK", factstest.Set("k", "v"))
		n.Repl = &factstest.Replication{Term: 1, InEpoch: n.Facts.Shard().Epoch}
		round := &facts.ReplicaRound{
			Key: "k", Value: "v", Wait: []string{test.wait}, Write: func() *facts.Operation { return write },
			Primary: n.Facts, Epoch: n.Repl.InEpoch, Replicas: run.Nodes[1:], InSync: run.Nodes[1:], Counted: 1,
		}
		read := &facts.ReplicaRead{Round: round, To: replica.Facts, Log: replica.Connect(), End: run.Clock}
		if read.Reply.Kind = linearizability.Nil; test.value != "" {
			read.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: test.value}
		}
		round.Reads = append(round.Reads, read)
		run.End.Rounds = append(run.End.Rounds, round)
		run.RoundBegan.Emit(round)
		run.ReplicaAnswered.Emit(read)
		run.Finish()
		run.Expect(test.check, "")
	}
}

func TestObserverLearnsOfEachChange(t *testing.T) {
	copyTo := factstest.Set("{a}b", "a")
	copyTo.Kind = keyspace.Copy
	flush := &keyspace.Mutation{Kind: keyspace.FlushAll}
	for _, c := range []struct {
		mutation *keyspace.Mutation
		seen     facts.Observation
		want     string
	}{
		{factstest.Set("b", "1"), facts.Observation{Ran: true}, ""},
		{flush, facts.Observation{Ran: true}, ""},
		{flush, facts.Observation{Existed: true, Ran: true}, "watch"},
		{flush, facts.Observation{Existed: true, Invalidated: true}, ""},
		{copyTo, facts.Observation{Ran: true}, "watch"},
		{copyTo, facts.Observation{}, "tracking"},
		{copyTo, facts.Observation{Invalidated: true}, "notification"},
		{copyTo, facts.Observation{Invalidated: true, Notified: true}, ""},
	} {
		run, n := start(t, 1)
		n.Facts.Settings.KeyspaceEvents = settings.KeyspaceChannels | settings.GenericEvents
		n.Execute(n.Connect(), factstest.Set("{a}b", "1"))
		o := &c.seen
		o.Log, o.Key, o.Subscribes = n.Connect(), "a", true
		o.Began = n.Execute(o.Log).Ordinal
		n.Execute(n.Connect(), c.mutation)
		o.Ended = n.Execute(o.Log).Ordinal
		run.End.Observations = []*facts.Observation{o}
		run.Finish()
		run.Expect(c.want, "")
	}
}

func TestShardSubscriptionEndsWithTheSlot(t *testing.T) {
	for moved, want := range map[bool]string{true: "", false: "messages"} {
		run, n := start(t, 1)
		run.End.Subscriptions = []*facts.Subscription{{Log: n.Connect(), Began: 1, Redirected: true, SlotMoved: moved}}
		run.Finish()
		run.Expect(want, "")
	}
}

// Two clients publish a and then b at the subscriber's node, and its connection breaks.
func TestMessagesOfANodeArriveInOrderAndWithoutGaps(t *testing.T) {
	for received, want := range map[string]string{"": "", "a": "", "a b": "", "b": "never arrived", "b a": "arrived after"} {
		run, n := start(t, 1)
		s := &facts.Subscription{Log: n.Connect(), Channel: "news", Received: strings.Fields(received)}
		s.Began = n.Execute(s.Log).Ordinal
		for _, text := range []string{"a", "b"} {
			publish := &facts.SingleCommand{Sent: n.Execute(n.Connect()), Args: []string{"PUBLISH", "news", text}}
			run.End.Singles = append(run.End.Singles, publish)
		}
		run.End.Subscriptions = []*facts.Subscription{s}
		run.Finish()
		if want == "" {
			run.ExpectOK()
		} else {
			run.Expect("messages", want)
		}
	}
}
