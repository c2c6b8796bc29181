package member

import (
	"net/netip"
	"slices"
	"time"
)

// SetNamedSeeds does what a lookup of the seeds' names does.
func (p *Process) SetNamedSeeds(found []netip.AddrPort, unresolved ...string) {
	p.seeds.named, p.seeds.nextAt = resolution{found, unresolved}, 0
	p.step(func() {})
}

// PlantedBugs break a member's lease when they are called after each event.
var PlantedBugs = map[string]func(p *Process){
	"a new owner does not wait": func(p *Process) {
		if l := p.leasing.current; l != nil {
			l.gains = nil
		}
	},
	"the wait allows for no drift": func(p *Process) {
		if l := p.leasing.current; l != nil {
			limit := p.host.Now() + longestLeaseIn(l.state)
			l.gains = slices.Clone(l.gains)
			for i := range l.gains {
				l.gains[i].from = min(l.gains[i].from, limit)
			}
		}
	},
	"a suspension goes unnoticed": func(p *Process) {
		if l := p.leasing.current; l != nil {
			l.wallEnd = p.host.Wall() + time.Hour.Milliseconds()
		}
	},
}
