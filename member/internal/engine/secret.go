package engine

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// noSecret stands for plain traffic in Options.Secret. It is too short to be a secret.
const noSecret = "none"

// sealing returns the ring and the mode of Options.Secret. The ring is nil if there is no secret.
func (o *Options) sealing() (options seal.Options, err error) {
	words := strings.Fields(o.Secret)
	switch plain := slices.Index(words, noSecret); {
	case o.Secret == "":
		return options, nil
	case plain >= 0 && len(words) != 2:
		return options, fmt.Errorf("member: Secret: %q may only stand beside one secret", noSecret)
	case plain == 0:
		options.Mode = seal.Accept
		words = words[1:]
	case plain == 1:
		options.Mode = seal.Prefer
		words = words[:1]
	}
	if options.Ring, err = seal.ParseRing(strings.Join(words, " ")); err != nil {
		return options, fmt.Errorf("member: Secret: %w", err)
	}
	return options, nil
}

// checkExposure returns an error if other hosts could join a member without a secret, unless Insecure allows that.
func (o *Options) checkExposure(listen netip.Addr, sealing *seal.Options) error {
	advertised, err := o.advertised()
	if err != nil {
		return err
	}
	isLocal := listen.IsLoopback() && (advertised.Addr().IsUnspecified() || advertised.Addr().IsLoopback())
	switch {
	case isLocal || o.Insecure:
	case sealing.Ring == nil:
		return errors.New("member: other hosts can reach this member, and could take or change all its state: " +
			"set Secret, or Insecure if you trust every host on the network")
	case sealing.Mode != seal.Require:
		return fmt.Errorf("member: a Secret with %q still admits hosts without the secret, and so needs Insecure", noSecret)
	}
	return nil
}

// realBus returns the function that opens the bus of a member that Start runs, or nil for a plain one.
func (o *Options) realBus(listen netip.Addr) (func(transport.Address, transport.Receiver) (transport.Bus, error), error) {
	options, err := o.sealing()
	if err != nil {
		return nil, err
	}
	if err := o.checkExposure(listen, &options); err != nil || options.Ring == nil {
		return nil, err
	}
	options.Random = fillSecurely
	options.After = func(d time.Duration, call func()) func() {
		timer := time.AfterFunc(d, call)
		return func() { timer.Stop() }
	}
	return func(at transport.Address, receiver transport.Receiver) (transport.Bus, error) {
		return seal.Listen(receiver, options, func(r transport.Receiver) (transport.Bus, error) { return udp.Listen(at, r, udp.Options{}) })
	}, nil
}

func fillSecurely(b []byte) { _, _ = rand.Read(b) } // never fails

// An unsealer opens the traffic of a member under Boot. Start leaves that to the goroutines of its sockets.
type unsealer struct {
	// sealed takes the host's events, and calls the unsealer with their content.
	sealed transport.Receiver
	opened []sim.Event
}

// sealBootedBus wraps the bus of a member under Boot if it has a secret. Package process runs such a member on
// real sockets, where it needs the same protection as under Start.
func (p *Process) sealBootedBus(o *Options) error {
	options, err := o.sealing()
	if err != nil {
		return err
	}
	if p.host.World() != nil {
		options.Random = p.host.Random("member seal").Fill
	} else {
		options.Random = fillSecurely // the host's streams are predictable, and may repeat after a restart
		err = o.checkExposure(p.bus.LocalAddress().Addr(), &options)
	}
	if err != nil || options.Ring == nil {
		return err
	}
	// A sealed bus drops its own datagrams, so the member would wait for itself as for a silent seed.
	own := p.bus.LocalAddress().String()
	o.Seeds = slices.DeleteFunc(slices.Clone(o.Seeds), func(seed string) bool { return seed == own })
	p.unsealer = &unsealer{}
	plain := p.bus
	p.bus, err = seal.Listen(p.unsealer, options, func(sealed transport.Receiver) (transport.Bus, error) {
		p.unsealer.sealed = sealed
		return plain, nil
	})
	return err
}

// open returns the events that an event of the host contains.
func (u *unsealer) open(e *sim.Event) []sim.Event {
	switch e.Kind {
	case sim.EventDatagram:
		u.sealed.Datagram(e.From, e.Data)
	case sim.EventStreamOpened:
		u.sealed.StreamOpened(e.Stream, e.From, e.Inbound)
	case sim.EventStreamData:
		u.sealed.StreamData(e.Stream, e.Data)
	case sim.EventStreamClosed:
		u.sealed.StreamClosed(e.Stream, e.Reason)
	}
	opened := u.opened
	u.opened = nil
	return opened
}

func (u *unsealer) Datagram(from transport.Address, data []byte) {
	u.opened = append(u.opened, sim.Event{Kind: sim.EventDatagram, From: from, Data: slices.Clone(data)})
}

func (u *unsealer) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	u.opened = append(u.opened, sim.Event{Kind: sim.EventStreamOpened, Stream: id, From: peer, Inbound: inbound})
}

func (u *unsealer) StreamData(id transport.StreamID, data []byte) {
	u.opened = append(u.opened, sim.Event{Kind: sim.EventStreamData, Stream: id, Data: slices.Clone(data)})
}

func (u *unsealer) StreamClosed(id transport.StreamID, reason error) {
	u.opened = append(u.opened, sim.Event{Kind: sim.EventStreamClosed, Stream: id, Reason: reason})
}
