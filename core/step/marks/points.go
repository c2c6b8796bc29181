package marks

// A Point is a buggify point: a place where a simulation can force a branch that the protocols allow but
// that rarely occurs, such as a very short timeout or a tiny batch.
//
//	if n.options.Points.Take(marks.ShortScriptSlice) {
//		work = 100
//	}
//
// The simulator chooses which points are enabled, when and on which nodes, as it chooses faults. A
// production node has a nil Buggify, which forces nothing. The idea comes from FoundationDB's BUGGIFY.
type Point uint8

// The points, each with the behaviour that it forces.
const (
	ShortWindow      Point = iota // the commands of a batch are executed a few at a time, also in several steps
	ShortScriptSlice              // a script is suspended after a little work
	EarlyRewrite                  // the data log is rewritten although it is short
	SmallPage                     // keys move to another node one at a time
	ImpatientPull                 // a newer configuration is asked for again almost at once
	MessageInParts                // a primary sends a small message in parts, like a large one
	SlowRewrite                   // a rewrite of the data log waits before its first page
	HastyProposal                 // a proposal times out before it can commit
	LostProposal                  // a proposal reaches no voter, and times out
	SlowFullSync                  // a full sync has a tiny first page, and waits before the second
	PasswordRequired              // an unknown node must prove a password although clients need none
	SlowSnapshot                  // a save or a backup falls behind at once, so that writes wait

	// PointCount is the number of points.
	PointCount
)

var pointNames = [PointCount]string{
	ShortWindow: "short-window", ShortScriptSlice: "short-script-slice", EarlyRewrite: "early-rewrite", SmallPage: "small-page", ImpatientPull: "impatient-pull",
	MessageInParts: "message-in-parts", SlowRewrite: "slow-rewrite", HastyProposal: "hasty-proposal", LostProposal: "lost-proposal",
	SlowFullSync: "slow-full-sync", PasswordRequired: "password-required", SlowSnapshot: "slow-snapshot",
}

// String returns the name.
func (p Point) String() string { return pointNames[p] }

// PointNames returns the names of all points, in their order.
func PointNames() []string { return append([]string(nil), pointNames[:]...) }

// Buggify decides whether to force the rare branch at a point. A nil Buggify never does.
type Buggify func(p Point) bool

// Take reports whether to take the rare branch at p.
func (b Buggify) Take(p Point) bool { return b != nil && b(p) }
