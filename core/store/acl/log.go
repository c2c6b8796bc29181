package acl

import "slices"

// Log records denials for ACL LOG.
type Log struct {
	// entries are ordered by their last update, oldest first.
	entries []*Entry
	// written is the number of entries ever created.
	written int64
	// denials counts denials by reason.
	denials [reasons]uint64
}

// Entry is a denial, or a group of identical denials that were close in time.
type Entry struct {
	ID     int64
	Count  int64
	Reason Reason
	// Context is where the command came from: toplevel, multi or lua.
	Context string
	// Object is the name of the command, the key or the channel.
	Object string
	User   string
	// Client describes the most recent client, in the format of CLIENT LIST.
	Client string
	// Created and Updated are the times of the first and last denial, in Unix milliseconds.
	Created, Updated int64
}

const (
	// maxObject is the number of bytes kept of a name that a client sent.
	maxObject = 1 << 10
	// A denial is merged into an identical one that is at most mergeWindow milliseconds old and
	// among the last mergeDepth entries.
	mergeWindow = 60_000
	mergeDepth  = 10
)

// Deny records a denial at time wall, and sets the entry's ID, Count and times itself. It retains
// at most keep entries.
func (l *Log) Deny(e Entry, wall, keep int64) {
	l.denials[e.Reason]++
	e.Object, e.User = e.Object[:min(len(e.Object), maxObject)], e.User[:min(len(e.User), maxObject)]
	e.ID, e.Count, e.Created, e.Updated = l.written, 1, wall, wall
	for at := len(l.entries) - 1; at >= max(0, len(l.entries)-mergeDepth); at-- {
		if known := l.entries[at]; known.canMerge(&e) {
			known.Count, known.Client, known.Updated = known.Count+1, e.Client, wall
			l.entries = append(slices.Delete(l.entries, at, at+1), known)
			return
		}
	}
	l.written++
	l.entries = append(l.entries, &e)
	for int64(len(l.entries)) > keep {
		l.entries[0] = nil
		l.entries = l.entries[1:]
	}
}

func (e *Entry) canMerge(other *Entry) bool {
	apart := other.Updated - e.Updated
	return e.Reason == other.Reason && e.Context == other.Context && max(apart, -apart) <= mergeWindow && e.Object == other.Object && e.User == other.User
}

// Latest returns up to most entries, newest first.
func (l *Log) Latest(most int64) []*Entry {
	latest := slices.Clone(l.entries[max(0, int64(len(l.entries))-max(0, most)):])
	slices.Reverse(latest)
	return latest
}

// Clear removes all entries.
func (l *Log) Clear() { l.entries = nil }

// Denials returns the number of denials with a reason.
func (l *Log) Denials(reason Reason) uint64 { return l.denials[reason] }
