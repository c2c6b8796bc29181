//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/transport"
)

// echo is a step function that sends back what it receives.
type echo struct{ bus transport.Bus }

func (echo) NextDeadline() time.Duration { return sim.Never }

func (p echo) Handle(e sim.Event) {
	if e.Kind == sim.EventStreamData {
		p.bus.SendStream(e.Stream, e.Data)
	}
}

func TestProgramConnectsToAStepFunction(t *testing.T) {
	client := func() {
		conn := must(net.Dial("tcp", "echo:7"))
		sent := bytes.Repeat([]byte("0123456789"), 30_000)
		for range 5 { // more than a window
			must(conn.Write(sent))
			received := make([]byte, len(sent))
			if must(io.ReadFull(conn, received)); !bytes.Equal(received, sent) {
				t.Error("the bytes have changed")
			}
		}
		goroutines.Mark("echoed")
		select {}
	}
	goroutines.RunSimulation(t, goroutines.Simulation{
		Draw: func(uint64) sim.Script { return sim.Script{} },
		Build: func(config sim.Config, _ sim.Script) (*sim.World, error) {
			world := sim.New(config)
			world.AddHost("echo", sim.ProgramFunc(func(h *sim.Host) sim.Process { return echo{h.Listen(7)} }), sim.HostOptions{})
			world.AddHost("client", goroutines.Program{Main: client}, sim.HostOptions{})
			return world, nil
		},
		Run:     func(world *sim.World) { world.Run(time.Minute) },
		Options: seeds(t, 1, "echoed"),
	})
}
