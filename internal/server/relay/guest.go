package relay

import "github.com/ember-cluster/ember/internal/server/clientio"

// guest is a client of another node, on the primary. It is a clientio.Pipe on top of a channel, and
// belongs to the loop.
type guest struct {
	channel *channel
	from    request
	stage   guestStage
	// wake tells the driver of a change. It is set from the stage served.
	wake func()
	// starved is set while the guest is in one of its link's lists of that name.
	starved bool
}

type guestStage uint8

const (
	waiting    guestStage = iota // this node is not the primary of the guest's cluster
	accepted                     // the session is arriving
	served                       // the driver has the guest
	collecting                   // it has been returned, and the rest of its input is arriving
	returning                    // its session is being sent
	returned                     // its node closes the channel once it has the session
)

// receiveGuest adds a client of the link's peer. The mutex must be held.
func (l *Link) receiveGuest(id uint64, from request) {
	c := l.addChannel(id)
	c.guest = &guest{channel: c, from: from}
	// The client's node may have learnt of this primary before it serves. That node sets the
	// timeout.
	if route := l.relay.current().route; route.Self && route.Cluster == from.cluster {
		c.guest.stage = accepted
		l.send(frameAccept, id, nil)
	}
}

// refuseWaiting closes the channels that have not been accepted. Their node opens them again, and
// so knows that their clients have waited, and may have given up.
func (l *Link) refuseWaiting() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, c := range l.channels {
		if c.guest.stage == waiting {
			c.close()
		}
	}
}

// advance reacts to a change of the channel. The link's mutex must be held.
func (g *guest) advance() {
	c := g.channel
	switch {
	case g.stage == served:
		g.wake()
	case c.closed:
	case g.stage == accepted && c.isReady:
		from := clientio.Origin{
			Remote: g.from.remote, Local: g.from.local, TLS: g.from.tls, Relay: c.link.number, Session: string(c.session),
			Certified: g.from.certified,
		}
		c.session = nil
		g.stage = served
		g.wake = c.link.relay.host.OpenPipe(g, from)
	case g.stage == collecting:
		c.extendSession(c.consume(c.input.Len()))
		if c.ended {
			g.stage = returning
			g.advance()
		}
	case g.stage == returning:
		c.session = c.session[g.put(frameSession, c.session):]
		c.link.wakeWriter()
		if len(c.session) == 0 {
			g.stage = returned
			c.link.send(frameEnd, c.id, nil)
		}
	}
}

// put is channel.put, and arranges for advance to be called when the link has more credit.
func (g *guest) put(kind frameKind, p []byte) (sent int) {
	l := g.channel.link
	sent = g.channel.put(kind, p)
	if sent == len(p) || l.credit > 0 || g.starved {
		return sent
	}
	g.starved = true
	if sent == 0 {
		l.starved.unfed = append(l.starved.unfed, g)
	} else {
		l.starved.fed = append(l.starved.fed, g)
	}
	return sent
}

// starvedGuests are the guests that wait for the credit of their link. Those that have had some of
// the last credit go last, so that a few large replies cannot starve the others.
type starvedGuests struct{ unfed, fed []*guest }

// resume is called when the link has credit again. Its mutex must be held.
func (s *starvedGuests) resume() {
	all := append(s.unfed, s.fed...)
	*s = starvedGuests{}
	for _, g := range all {
		g.starved = false
		g.advance()
	}
}

// Read implements clientio.Pipe.
func (g *guest) Read(most int) (input []byte, state clientio.PipeState) {
	c := g.channel
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	if c.link.channels == nil { // the link has failed, so the client may have sent its commands elsewhere
		return nil, clientio.PipeBroken
	}
	input = c.consume(most)
	switch {
	case c.closed:
		return input, clientio.PipeBroken
	case c.input.Len() > 0:
		return input, clientio.PipeReadable
	case c.ended:
		return input, clientio.PipeEnded
	}
	return input, clientio.PipeEmpty
}

// Write implements clientio.Pipe.
func (g *guest) Write(output []byte) int {
	c := g.channel
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	if c.closed {
		return len(output) // Read reports that
	}
	return g.put(frameData, output)
}

// Flush implements clientio.Pipe.
func (g *guest) Flush() { g.channel.link.flush() }

// Close implements clientio.Pipe. The client's node does the lingering.
func (g *guest) Close() {
	c := g.channel
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	if !c.closed {
		c.link.send(frameEnd, c.id, nil)
		c.close()
	}
}

// Return implements clientio.Pipe. The client's node answers with the end of its input.
func (g *guest) Return(session []byte) {
	c := g.channel
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	if !c.closed {
		c.session = session
		g.stage = collecting
		c.link.send(frameMoved, c.id, nil)
		g.advance()
	}
}
