package replies

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/session"
)

// committed is a Gate with a commit position.
type committed uint64

func (c *committed) Withholds(until uint64) bool { return until > uint64(*c) }

// Doubts and Reading implement Gate for clients that never read.
func (c *committed) Doubts(time.Duration) bool { return false }
func (c *committed) Reading() time.Duration    { return 0 }

// TestOutputKeepsItsOrder sends replies, promises and pushes to three clients while the commit
// position advances. Each client must receive all of its output in order, and nothing uncommitted.
func TestOutputKeepsItsOrder(t *testing.T) {
	for seed := range uint64(200) {
		draw := random.New(seed)
		var at step.Current
		var gate committed
		var counters Counters
		out := New(&at, &gate, Limits{Burst: 64, Waiting: 64, Pushes: 1 << 20}, &counters, nil)
		sessions, queues := make([]session.Session, 3), make([]Queue, 3)
		var produced, received [3][]string
		shows := map[string]uint64{}
		promised := map[string]*Reply{}
		log := uint64(0)
		for i := range sessions {
			queues[i] = NewQueue(step.ClientID(i), &sessions[i])
		}
		deliver := func() {
			for _, effect := range at.Effects {
				for word := range strings.FieldsSeq(string(effect.Bytes)) {
					if shows[word] > uint64(gate) {
						t.Fatalf("seed %d: %s was sent at commit position %d, but depends on %d", seed, word, gate, shows[word])
					}
					received[effect.Client] = append(received[effect.Client], word)
				}
			}
		}
		for i := range 300 {
			at.Begin(step.Clock{})
			out.Begin()
			client := draw.IntN(3)
			q, word := &queues[client], fmt.Sprint("w", i)
			switch draw.IntN(6) {
			case 0, 1:
				log += uint64(draw.IntN(2))
				q.Until = log
				out.To(q)
				out.Writer.Raw([]byte(word + " "))
				produced[client], shows[word] = append(produced[client], word), log
			case 2:
				produced[client], promised[word] = append(produced[client], word), out.Promise(q)
			case 3:
				out.Push(q, at.CopyToArena([]byte(word+" ")), log)
				produced[client], shows[word] = append(produced[client], word), log
			case 4:
				gate = committed(log)
			case 5:
				for _, word := range slices.Sorted(maps.Keys(promised)) {
					promised[word].Answer([]byte(word+" "), log)
					shows[word] = log
					delete(promised, word)
				}
			}
			out.Flush()
			for _, q := range out.TakeWaiting() {
				out.Release(q)
				out.List(q)
				if err := out.Check(q); err != nil {
					t.Fatal(err)
				}
			}
			deliver()
		}
		at.Begin(step.Clock{})
		out.Begin()
		gate = committed(log)
		for word, reply := range promised {
			reply.Answer([]byte(word+" "), log)
		}
		for _, q := range out.TakeWaiting() {
			if !out.Release(q) {
				t.Fatalf("seed %d: client %d still has parked replies", seed, q.Client())
			}
		}
		deliver()
		for client := range produced {
			if !slices.Equal(produced[client], received[client]) {
				t.Fatalf("seed %d: client %d should receive %v, but received %v", seed, client, produced[client], received[client])
			}
		}
	}
}

// The node learns of every completed promise, wherever in a step it is completed.
func TestAnswerIsReported(t *testing.T) {
	var answered bool
	out, q := New(&step.Current{}, new(committed), Limits{}, &Counters{}, nil), NewQueue(0, &session.Session{})
	out.Answered = &answered
	whole, parted := out.Promise(&q), out.Promise(&q)
	if whole.Answer([]byte("a"), 0); !answered {
		t.Error("Answer was not reported")
	}
	answered = false
	if q.AnswerInParts(parted, 0, [][]byte{[]byte("b")}); !answered {
		t.Error("AnswerInParts was not reported")
	}
}

// Attached strings keep their places among the written bytes, whether those are sent or parked.
func TestAttachmentsKeepTheirPlaces(t *testing.T) {
	for until := range uint64(2) {
		var at step.Current
		var gate committed
		out := New(&at, &gate, Limits{Burst: 64, Waiting: 64}, new(Counters), nil)
		q := NewQueue(1, new(session.Session))
		q.Until = until
		for range 2 {
			out.To(&q)
			out.AttachBulk([]byte("one"))
			out.Writer.Int(2)
			out.AttachBulk([]byte("three"))
			out.Flush()
		}
		if parked := len(at.Effects) == 0; parked != (until > 0) {
			t.Fatalf("position %d: parked: %t", until, parked)
		}
		gate = 1
		out.Release(&q)
		var got []byte
		for _, effect := range at.Effects {
			got = append(got, effect.Bytes...)
		}
		if want := strings.Repeat("$3\r\none\r\n:2\r\n$5\r\nthree\r\n", 2); string(got) != want {
			t.Errorf("position %d: got %q, want %q", until, got, want)
		}
	}
}
