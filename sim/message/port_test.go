package message_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/message"
	"github.com/ember-cluster/ember/transport"
)

// A peer calls onInput for each input and onMessage for each message.
type peer struct {
	port      *message.Port
	onInput   func(p *peer)
	onMessage func(p *peer, from transport.Address, message []byte)
}

func (p *peer) Boot(h *sim.Host) sim.Process {
	p.port = message.Listen(h, 7)
	return p
}

func (p *peer) Handle(e sim.Event) {
	if !p.port.Handle(e, func(from transport.Address, m []byte) { p.onMessage(p, from, m) }) && e.Kind == sim.EventInput {
		p.onInput(p)
	}
}

func (p *peer) NextDeadline() time.Duration { return sim.Never }

var addresses = []transport.Address{netip.MustParseAddrPort("10.0.0.1:7"), netip.MustParseAddrPort("10.0.0.2:7")}

func Example() {
	world := sim.New(sim.Config{})
	world.AddHost("server", &peer{onMessage: func(p *peer, from transport.Address, m []byte) {
		p.port.Send(from, fmt.Appendf(nil, "%d bytes from %v", len(m), from))
	}}, sim.HostOptions{})
	world.AddHost("client", &peer{
		onInput:   func(p *peer) { p.port.Send(addresses[0], make([]byte, 100_000)) },
		onMessage: func(_ *peer, _ transport.Address, m []byte) { fmt.Println(string(m)) },
	}, sim.HostOptions{})
	_ = world.Load(sim.Plan{Inputs: []sim.Input{{At: time.Second, Host: "client", Args: []string{"send"}}}})
	world.Run(time.Minute)
	// Output: 100000 bytes from 10.0.0.2:7
}

func numbered(number uint32) []byte {
	return append(binary.BigEndian.AppendUint32(nil, number), bytes.Repeat([]byte{byte(number)}, int(number*37%5000))...)
}

func TestMessagesArriveIntactOnceAndResumeAfterFaults(t *testing.T) {
	names := []string{"a", "b"}
	for seed := range uint64(30) {
		world := sim.New(sim.Config{Seed: seed})
		plan := sim.Plan{Faults: sim.DefaultFaultMix().Draw(seed, sim.FaultTargets{Hosts: names, Until: 20 * time.Second})}
		sent, received := uint32(0), map[uint32]bool{}
		for i, name := range names {
			world.AddHost(name, &peer{
				onInput: func(p *peer) { sent++; p.port.Send(addresses[1-i], numbered(sent)) },
				onMessage: func(_ *peer, from transport.Address, m []byte) {
					number := binary.BigEndian.Uint32(m)
					if received[number] || from != addresses[1-i] || !bytes.Equal(m, numbered(number)) {
						t.Fatalf("seed %d: message %d from %v is damaged or repeated", seed, number, from)
					}
					received[number] = true
				},
			}, sim.HostOptions{})
			for at := time.Duration(0); at < time.Minute; at += 250 * time.Millisecond {
				plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: name, Args: []string{"send"}})
			}
		}
		if err := world.Load(plan); err != nil {
			t.Fatal(err)
		}
		world.Run(20 * time.Second)
		world.Heal()
		world.Run(2 * time.Minute)
		if world.Failure() != nil || !received[sent] || !received[sent-1] {
			t.Fatalf("seed %d: the last messages did not arrive (%v)", seed, world.Failure())
		}
	}
}

func TestOtherProtocolIsRejected(t *testing.T) {
	world := sim.New(sim.Config{})
	server := &peer{onMessage: func(_ *peer, _ transport.Address, m []byte) { t.Errorf("received %q", m) }}
	world.AddHost("server", server, sim.HostOptions{})
	world.AddHost("browser", sim.ProgramFunc(func(h *sim.Host) sim.Process {
		bus := h.Listen(1)
		bus.SendStream(bus.OpenStream(addresses[0]), []byte("GET / HTTP/1.1\r\n"))
		return (&peer{}).Boot(h)
	}), sim.HostOptions{})
	world.Run(time.Second)
	if server.port.Rejected != 1 {
		t.Errorf("%d streams were rejected", server.port.Rejected)
	}
}
