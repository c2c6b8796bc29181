package hints

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

const (
	// period is how long after a failover the node gives hints.
	period = time.Minute
	// pause is longer than a client usually needs to follow a hint and return.
	pause = 2 * time.Second
	// redisPyHints is the number of MOVED replies after which redis-py reloads the slots. It allows
	// a command 15 redirects.
	redisPyHints = 5
)

// Hinter decides which commands are answered with a hint.
type Hinter struct {
	// failovers are those of the last period, oldest first, and at most one of each shard.
	failovers []failover
	// recent has the hints that still count against their origin. It is nil if failovers is empty.
	recent map[origin]burst
	// retained has the replaced primaries that may be silent although they are still in sync, because
	// min-in-sync did not allow their removal.
	retained []topology.NodeID

	at       *step.Current
	settings *settings.Settings
	clients  *clients.Table
	view     *topology.View
}

// failover is the replacement of another shard's primary.
type failover struct {
	shard topology.ShardID
	// version is that of the configuration in which this node saw it.
	version uint64
	// lastSession is the ID of the last connection that was opened before it.
	lastSession int64
	end         time.Duration
}

// origin is what a command has in common with its retries.
type origin struct {
	host netip.Addr
	slot slots.Slot
}

// burst counts the hints that one origin has got, until it may get more.
type burst struct {
	hints int
	end   time.Duration
}

// New returns a Hinter that has seen no failover.
func New(e *env.Env, table *clients.Table, view *topology.View) Hinter {
	return Hinter{at: e.At, settings: e.Settings, clients: table, view: view}
}

// OnConfig records the failovers between a configuration and the current one. A failover is complete
// when the old primary leaves the in-sync set. After a handover it stays there, and redirects its
// clients itself.
func (h *Hinter) OnConfig(before *topology.State) {
	state, retained := h.view.State, h.retained
	h.retained = nil
	if !h.settings.FailoverHints || before.Cluster != state.Cluster {
		return
	}
	h.expire()
	for _, shard := range state.Shards() {
		old, _ := before.Shard(shard.ID)
		atMinimum := int64(len(shard.InSync)) <= h.settings.MinInSync
		for _, id := range old.InSync {
			wasRetained := slices.Contains(retained, id)
			isReplaced := (id == old.Primary || wasRetained) && id != shard.Primary
			switch {
			case !isReplaced:
			case !slices.Contains(shard.InSync, id):
				h.record(&shard)
			case wasRetained || atMinimum:
				h.retained = append(h.retained, id)
			}
		}
	}
}

// record begins the period of hints for a shard, unless this node is its primary.
func (h *Hinter) record(shard *topology.Shard) {
	if shard.Primary == h.view.Self {
		return
	}
	h.failovers = slices.DeleteFunc(h.failovers, func(f failover) bool { return f.shard == shard.ID })
	h.failovers = append(h.failovers, failover{shard.ID, h.view.State.Version, h.clients.LastSession(), h.at.Now + period})
}

// expire forgets the failovers whose period has ended.
func (h *Hinter) expire() {
	for len(h.failovers) > 0 && h.failovers[0].end <= h.at.Now {
		h.failovers = h.failovers[1:]
	}
	if len(h.failovers) == 0 {
		h.recent = nil
	}
}

// Active reports whether any client may be due a hint. It is cheap enough for every command.
func (h *Hinter) Active() bool { return len(h.failovers) > 0 }

// Due reports whether a command that has arrived alone should be passed to Take once it is
// admitted.
func (h *Hinter) Due(c *clients.Client, p *clients.Request) bool {
	h.expire()
	if !h.settings.FailoverHints || !p.AllowsFastPath() || !retries(&c.Session) {
		return false
	}
	_, _, found := h.next(c)
	return found && h.burstOf(c, p).hints < hintsFor(&c.Session)
}

// retries reports whether a cluster client could retry a session's next command at another node.
func retries(s *session.Session) bool {
	inTransaction := s.Transaction.Open || s.WatchedKeys() > 0 || s.Transaction.Changed
	listens := s.Subscribed() || s.Monitor
	hasPrefix := s.Asking || s.Tracking.Caching
	usesTCP := !s.Unix && !s.Internal()
	hasState := inTransaction || listens || hasPrefix
	return usesTCP && !hasState && s.Replies == session.ReplyOn
}

// next returns the oldest failover of which a client has not been told, and the hint for it.
func (h *Hinter) next(c *clients.Client) (f failover, hint redirect.Moved, found bool) {
	for _, f := range h.failovers {
		if f.version <= c.Hints.Version || f.lastSession < c.Session.ID {
			continue
		}
		if hint, found := h.hintFor(c, f.shard); found {
			return f, hint, true
		}
	}
	return f, hint, false
}

// hintFor returns a redirect to a shard's primary, unless a client could not return from there.
func (h *Hinter) hintFor(c *clients.Client, id topology.ShardID) (hint redirect.Moved, found bool) {
	state := h.view.State
	owned := state.SlotsOf(id)
	slot, hasSlots := owned.Next(0)
	if !hasSlots {
		return hint, false
	}
	primary, _ := state.PrimaryOf(slot)
	if primary.ID == h.view.Self || h.view.Replaces(&primary) || h.view.Health(primary.ID) != topology.Alive {
		return hint, false
	}
	endpoint, port := c.AddressOf(h.view, &primary)
	return redirect.Moved{Slot: uint16(slot), Endpoint: endpoint, Port: port}, port != 0
}

// Take returns the hint for a command that is Due, and counts it.
func (h *Hinter) Take(c *clients.Client, p *clients.Request) redirect.Moved {
	f, hint, found := h.next(c)
	if !found {
		panic("hints: no hint is due")
	}
	c.Hints.Count++
	if c.Hints.Count >= hintsFor(&c.Session) {
		c.Hints = clients.Hints{Version: f.version}
	}
	if h.recent == nil {
		h.recent = map[origin]burst{}
	}
	h.recent[originOf(c, p)] = burst{hints: h.burstOf(c, p).hints + 1, end: h.at.Now + pause}
	return hint
}

// burstOf returns the hints that count against a command.
func (h *Hinter) burstOf(c *clients.Client, p *clients.Request) burst {
	if b := h.recent[originOf(c, p)]; h.at.Now < b.end {
		return b
	}
	return burst{}
}

func originOf(c *clients.Client, p *clients.Request) origin {
	address, _ := netip.ParseAddrPort(c.Session.Address)
	return origin{address.Addr(), p.Slot}
}

// hintsFor returns the number of hints after which a session's library reloads the slots.
func hintsFor(s *session.Session) int {
	if strings.HasPrefix(s.LibraryName, "redis-py") || strings.HasPrefix(s.LibraryName, "valkey-py") {
		return redisPyHints
	}
	return 1
}
