package replicated_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/ember-cluster/ember/member/replicated"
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

func (b *board) Export(w io.Writer) error { return json.NewEncoder(w).Encode(b) }
func (b *board) Import(r io.Reader) error { return json.NewDecoder(r).Decode(b) }

func (b *board) Apply(entry []byte) []byte {
	var p post
	if err := json.Unmarshal(entry, &p); err != nil {
		return []byte("malformed")
	}
	if b.Last == nil {
		b.Last = map[string]int{}
	}
	if p.Number > b.Last[p.Client] { // otherwise it is a retry
		b.Last[p.Client] = p.Number
		b.Texts = append(b.Texts, p.Text)
	}
	return fmt.Append(nil, len(b.Texts))
}

// This service applies a write once although its client repeats it, and lets a reader wait for it.
func ExampleMember_Wait() {
	ctx := context.Background()
	dir, _ := os.MkdirTemp("", "member")
	defer os.RemoveAll(dir)
	m, err := replicated.Start(ctx, replicated.Options[board]{Address: "127.0.0.1:0", Dir: dir, Replicas: 1})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer m.Close()

	read := make(chan string)
	go func() {
		var first string
		err := m.Wait(ctx, "news", func(b *board) bool {
			if len(b.Texts) == 0 {
				return false
			}
			first = b.Texts[0]
			return true
		})
		read <- fmt.Sprint(first, " ", err)
	}()
	entry, _ := json.Marshal(post{Client: "ann", Number: 1, Text: "hello"})
	for range 2 {
		count, err := m.Write(ctx, "news", entry)
		fmt.Println(string(count), err)
	}
	fmt.Println(<-read)
	// Output:
	// 1 <nil>
	// 1 <nil>
	// hello <nil>
}
