package gossip

import "strconv"

// Health is the state of a member as one machine sees it. The order matters: of two claims with the
// same incarnation, the greater Health wins.
type Health uint8

const (
	Unknown Health = iota // not a member
	Alive                 // has not failed a probe, or has refuted the suspicion
	Suspect               // failed a probe and has not refuted yet
	Dead                  // failed a probe and did not refute in time (SWIM's Confirm)
	Left                  // announced that it is leaving
)

func (h Health) String() string {
	switch h {
	case Unknown:
		return "unknown"
	case Alive:
		return "alive"
	case Suspect:
		return "suspect"
	case Dead:
		return "dead"
	case Left:
		return "left"
	}
	return "health " + strconv.Itoa(int(h))
}

// supersedes reports whether the claim claimed(i) overrides the state held(j). The order is total,
// so members that have received the same claims agree regardless of arrival order. For live members
// it is exactly SWIM's order (section 4.2):
//
//	Alive(i)   over Alive(j), Suspect(j)   if i > j
//	Suspect(i) over Suspect(j)             if i > j
//	Suspect(i) over Alive(j)               if i >= j
//
// SWIM's Confirm is final, because SWIM forgets dead members and they rejoin under a new name. Here
// they remain members: Dead(i) overrides Alive(j) and Suspect(j) if i >= j, and a higher
// incarnation overrides it. Only the subject can raise its incarnation, by refuting or restarting.
// Left(i) overrides Dead(i), because the subject's own announcement explains its silence.
func supersedes(claimed Health, i uint64, held Health, j uint64) bool {
	return i > j || (i == j && claimed > held)
}
