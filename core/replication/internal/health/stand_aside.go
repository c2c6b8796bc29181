package health

// A primary accepts no write if its sync hangs, if it hears too few replicas, or if writes wait for a
// change of the in-sync set that it cannot commit. Its beacons, which may still arrive, would keep
// the replicas from taking over, so it stands aside: it sends them nothing but commit notices, and
// one of them takes over after the grace period.
//
// It does not hand over, because a handover waits for the log to commit unless the log has failed,
// and the obstacle may still go away. If it does so before the takeover, the primary goes on, and
// no client loses its connection. It also goes on if an unheard replica echoes its probes. To the
// replicas all this is a loss of messages.

// An Obstacle keeps a primary from accepting writes, and might not keep a successor.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle Obstacle = iota
	HungDisk
	UnheardReplicas
	UncommittedChange
)

// patience is for how many beats a primary puts up with each obstacle.
var patience = [...]int{UnheardReplicas: Beats - 1, UncommittedChange: PatienceBeats}

// asideBeats is how long a primary stands aside. If no replica has taken over by then, it serves
// reads for as long before it tries again.
const asideBeats = 5 * Beats

type standAside struct {
	// obstacle is the one at the last beat, and beats counts the consecutive beats that had any.
	obstacle Obstacle
	beats    int
	// reason is the obstacle for which the primary stands aside now.
	reason Obstacle
}

// Watch records the obstacle of a beat, and reports whether the primary begins to stand aside for
// it.
func (p *Primary) Watch(found Obstacle) (begins bool) {
	before := p.aside.reason
	p.aside = standAside{obstacle: found, beats: CountWhile(found != NoObstacle, p.aside.beats)}
	if elapsed := p.aside.beats - patience[found]; elapsed > 0 && elapsed%(2*asideBeats) < asideBeats {
		p.aside.reason = found
	}
	return p.StandsAside() && found != before
}

// Overcome records that an obstacle is gone, and reports whether the primary stood aside for it.
func (p *Primary) Overcome(gone Obstacle) (resumes bool) {
	if p.aside.obstacle == gone {
		resumes = p.StandsAside()
		p.aside = standAside{}
	}
	return resumes
}

// StandsAside reports whether the primary must send no beacon or entry.
func (p *Primary) StandsAside() bool { return p.aside.reason != NoObstacle }

// AsideFor returns the obstacle for which it stands aside.
func (p *Primary) AsideFor() Obstacle { return p.aside.reason }

// AdmitsFault reports whether it stands aside, and knows that no replica is the cause.
func (p *Primary) AdmitsFault() bool { return p.StandsAside() && p.aside.reason != UnheardReplicas }
