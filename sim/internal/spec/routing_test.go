package spec

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// The keys with the tag a are in slot 15495.
const (
	toOwner, askOwner   = "MOVED 15495 owner:7000", "ASK 15495 owner:7000"
	askTarget, tryAgain = "ASK 15495 target:7000", "TRYAGAIN Multiple keys"
	crossSlot, executed = "CROSSSLOT Keys in request", ""
)

// Each case must allow exactly the listed replies, and none of the others.
func TestRulesOfRouting(t *testing.T) {
	replies := []string{
		executed, toOwner, askOwner, askTarget, tryAgain, crossSlot, "MOVED 15495 target:7000",
		"MOVED 15494 owner:7000", "ASK 15494 target:7000", "MOVED 15495 owner:17000", "MOVED 15495", "MOVED",
	}
	request := func(kind CommandKind, keys string) Request {
		return Request{Command: Command{Kind: kind, Keys: strings.Fields(keys)}}
	}
	asking := func(r Request) Request { r.Asking = true; return r }
	readOnly := func(r Request) Request { r.ReadOnly = true; return r }
	get, mget, set := request(Reads, "a"), request(Reads, "{a}1 {a}2"), request(Writes, "a")
	opened := slots.All()
	for name, test := range map[string]struct {
		request Request
		view    View
		allowed []string
	}{
		"no key":               {request(Reads, ""), View{}, []string{executed}},
		"two slots":            {request(Reads, "a b"), View{Role: Owner}, []string{crossSlot}},
		"two slots elsewhere":  {request(Reads, "a b"), View{}, []string{crossSlot}},
		"owner":                {mget, View{Role: Owner}, []string{executed}},
		"outsider":             {asking(get), View{}, []string{toOwner}},
		"handover":             {get, View{HandsOver: true}, []string{toOwner, askOwner}},
		"replica":              {get, View{Role: Replica, Readable: true}, []string{toOwner}},
		"READONLY":             {readOnly(get), View{Role: Replica, Readable: true}, []string{executed}},
		"READONLY, unreadable": {readOnly(get), View{Role: Replica}, []string{executed, toOwner}},
		"READONLY write":       {readOnly(set), View{Role: Replica, Readable: true}, []string{toOwner}},
		"source with all":      {mget, View{Role: Source, Present: 2}, []string{executed}},
		"source with some":     {mget, View{Role: Source, Present: 1, Absent: 1}, []string{tryAgain}},
		"source with none":     {mget, View{Role: Source, Absent: 2}, []string{askTarget}},
		"target":               {get, View{Role: Target, Present: 1}, []string{toOwner}},
		"ASKING":               {asking(set), View{Role: Target, Absent: 1}, []string{executed}},
		"ASKING, a key twice":  {asking(request(Reads, "a a")), View{Role: Target, Absent: 2}, []string{executed}},
		"ASKING, unconfirmed":  {asking(get), View{Role: Target, Present: 1, Unconfirmed: true}, []string{toOwner}},
		"ASKING, closing":      {asking(get), View{Role: Target, Present: 1, Closing: true}, []string{executed, toOwner}},
		"ASKING for all":       {asking(mget), View{Role: Target, Present: 2}, []string{executed}},
		"ASKING for some":      {asking(mget), View{Role: Target, Present: 1, Absent: 1}, []string{tryAgain}},
		"channel at a source":  {request(UsesChannels, "a"), View{Role: Source, Absent: 1}, []string{executed}},
		"channel at a target":  {asking(request(UsesChannels, "a")), View{Role: Target, HandsOver: true}, []string{toOwner}},
		"MIGRATE":              {request(MovesKeys, "a"), View{Role: Source, Absent: 1}, []string{executed}},
		"scan at a source":     {request(ScansSlot, "0-{a}-0"), View{Role: Source}, []string{tryAgain}},
		"scan at a replica":    {readOnly(request(ScansSlot, "0-{a}-0")), View{Role: Replica}, []string{toOwner}},
	} {
		test.view.Owner, test.view.Target = "owner:7000", "target:7000"
		for _, reply := range replies {
			if err := test.request.Judge(reply, &opened, &test.view); (err == nil) != slices.Contains(test.allowed, reply) {
				t.Errorf("%s: %q: %v", name, reply, err)
			}
		}
	}
	if get.Judge(askTarget, &slots.Set{}, &View{Role: Source, Absent: 1, Target: "target:7000"}) == nil {
		t.Error("ASK is allowed in a slot that no client has opened")
	}
	if get.Judge("MOVED 15495", &opened, &View{}) == nil {
		t.Error("MOVED is allowed without an owner")
	}
}

// A word with "+" is queued, one with "-" is refused, and the others are executed.
func TestSessionDecidesWhatIsRouted(t *testing.T) {
	for _, test := range []struct {
		before, next, keys string
		asking, readOnly   bool
		alternatives       int
	}{
		{before: "asking", next: "get", asking: true},
		{before: "asking ping", next: "get"},
		{before: "asking -get", next: "get"},
		{next: "restore-asking", asking: true},
		{before: "asking multi +a +b", next: "exec", keys: "a b", asking: true},
		{before: "asking multi +a exec", next: "exec"},
		{before: "multi +a -b +c", next: "exec", keys: "a"},
		{before: "multi -a -exec multi +b", next: "exec", keys: "b"},
		{before: "watch multi +a +b", next: "exec", keys: "a b", alternatives: 2},
		{before: "watch multi discard multi +a", next: "exec", keys: "a"},
		{before: "readonly get", next: "get", readOnly: true},
		{before: "readonly readwrite", next: "get"},
	} {
		var s Session
		for word := range strings.FieldsSeq(test.before) {
			switch word[0] {
			case '+':
				s.Queue(Command{Keys: []string{word[1:]}})
			case '-':
				s.Refuse(Command{Name: word[1:]})
			default:
				s.Execute(Command{Name: word})
			}
		}
		r, alternatives := s.Request(Command{Name: test.next}), s.Alternatives(Command{Name: test.next})
		flagsMatch := r.Asking == test.asking && r.ReadOnly == test.readOnly
		if !flagsMatch || strings.Join(r.Keys, " ") != test.keys || len(alternatives) != test.alternatives {
			t.Errorf("%s after %q is %+v, or %+v", test.next, test.before, r, alternatives)
		}
	}
}
