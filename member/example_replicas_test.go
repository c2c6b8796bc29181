package member_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ember-cluster/ember/member"
)

// A post is an entry. Each client numbers its posts, and sends the next once the last has succeeded.
type post struct {
	Client, Text string
	Number       int
}

// A board is the state of one slot.
type board struct {
	Texts []string
	// Last has the number of each client's last post.
	Last map[string]int
}

type boards struct {
	*member.Member
	slots [member.Slots]board
	// changed is closed at a slot's next write. It is not part of the state.
	changed [member.Slots]chan struct{}
}

func (s *boards) apply(slot int, entry []byte) []byte {
	var p post
	if err := json.Unmarshal(entry, &p); err != nil {
		return []byte("malformed")
	}
	b := &s.slots[slot]
	if b.Last == nil {
		b.Last = map[string]int{}
	}
	if p.Number > b.Last[p.Client] { // otherwise it is a retry
		b.Last[p.Client] = p.Number
		b.Texts = append(b.Texts, p.Text)
	}
	if s.changed[slot] != nil {
		close(s.changed[slot])
		s.changed[slot] = nil
	}
	return fmt.Append(nil, len(b.Texts))
}

// next waits until a slot has more than seen texts, and returns the first new one.
func (s *boards) next(ctx context.Context, slot, seen int) (text string, err error) {
	for {
		var changed chan struct{}
		err := s.ReadSlot(ctx, slot, func() {
			if texts := s.slots[slot].Texts; len(texts) > seen {
				text, changed = texts[seen], nil
				return
			}
			if s.changed[slot] == nil {
				s.changed[slot] = make(chan struct{})
			}
			changed = s.changed[slot]
		})
		if err != nil || changed == nil {
			return text, err
		}
		select {
		case <-changed:
		case <-time.After(time.Second): // the slot may have moved
		case <-ctx.Done():
		}
	}
}

// This service applies a write once although its client repeats it, and lets a reader wait for it.
func ExampleMember_ReadSlot() {
	ctx, s := context.Background(), &boards{}
	dir, _ := os.MkdirTemp("", "member")
	defer os.RemoveAll(dir)
	var err error
	s.Member, err = member.Start(ctx, member.Options{
		Address: "127.0.0.1:0", Dir: dir, Replicas: 1,
		State: &member.State{
			Apply:  s.apply,
			Export: func(_ context.Context, slot int, w io.Writer) error { return json.NewEncoder(w).Encode(s.slots[slot]) },
			Import: func(_ context.Context, slot int, r io.Reader) error { return json.NewDecoder(r).Decode(&s.slots[slot]) },
			Drop:   func(_ context.Context, slot int) error { s.slots[slot] = board{}; return nil },
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()

	read := make(chan string)
	go func() {
		text, _ := s.next(ctx, member.SlotOf("news"), 0)
		read <- text
	}()
	entry, _ := json.Marshal(post{Client: "ann", Number: 1, Text: "hello"})
	for range 2 {
		count, err := s.Write(ctx, "news", entry)
		fmt.Println(string(count), err)
	}
	fmt.Println(<-read)
	// Output:
	// 1 <nil>
	// 1 <nil>
	// hello
}
