package process_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/process"
	"github.com/ember-cluster/ember/sim"
)

// A shouter answers each input in capitals. It crashes on "quit" and ignores "wait".
type shouter struct{ host *sim.Host }

func (s shouter) Handle(e sim.Event) {
	if e.Args[0] == "quit" {
		s.host.Crash("asked to")
	} else if e.Args[0] != "wait" {
		s.host.Reply(e.Token, strings.ToUpper(e.Args[0]))
	}
}

func (shouter) NextDeadline() time.Duration { return sim.Never }

func ExampleRunner_Call() {
	runner, err := process.Start(sim.ProgramFunc(func(h *sim.Host) sim.Process { return shouter{h} }), process.Options{})
	if err != nil {
		panic(err)
	}
	fmt.Println(runner.Call(context.Background(), "hello"))

	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	_, err = runner.Call(cancelled, "wait")
	fmt.Println(err)

	_, err = runner.Call(context.Background(), "quit")
	fmt.Println(err)
	// Output:
	// HELLO <nil>
	// context canceled
	// the process went down without replying
}
