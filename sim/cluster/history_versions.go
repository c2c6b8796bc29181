package cluster

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// version is one state of a key. The versions of a key form a tree, because a write that no client
// has seen may be rolled back:
//
//	absent ── "a" ── "b" ─┬─ "c"          written by a primary that was then deposed
//	                      └─ "d" ── "e"
type version struct {
	// digest identifies the value and its expiry time. It is 0 if the key is absent.
	digest   uint64
	expireAt int64
	parent   *version
	// event made the version, and op is the client operation of that event, if any. The event is
	// nil for the first version and for the survivor of a loss.
	event *event
	op    *Operation
	// shown is set once a reply has depended on this version or on a descendant.
	shown bool
	// impliedFrom is the wall time from which the linearizability checker's model reaches this
	// version from its parent without an operation, as when a key expires.
	impliedFrom int64
	// lingers is set if the version arose at one end of a migration while the other end
	// may go on serving reads of its parent.
	lingers bool
	// afterSeal is set if a migration's source made the version while the slot was frozen. The
	// target does not sync such a deletion before it takes the slot.
	afterSeal bool
	// lost has the shown versions that an allowed loss undid to get here.
	lost []*version
	loss *allowedLoss
}

// isCoveredBy reports whether a loss may undo the version.
func (v *version) isCoveredBy(loss *allowedLoss) bool {
	return loss.covers(v.event) || v.afterSeal && (loss.unsynced || loss.async)
}

// neverImplied is version.impliedFrom for a version that only an operation can explain.
const neverImplied = math.MaxInt64

// keyVersions has the versions of one key.
type keyVersions struct {
	// dumped maps the digest of a value in a dump to that of the value that was saved, if they
	// differ. The file lacks the expired fields of hashes.
	dumped map[uint64]uint64
	// all has every version, oldest first.
	all []*version
	// live has the versions that the key may have now: the last one that a reply has shown,
	// followed by those that have been derived from it since.
	live []*version
	// modelled is the version that the checker's model holds after the operations so far.
	modelled *version
	// overdue has the operations that left the modelled version in place although it had expired.
	overdue []*Operation
	// hidden has the expiry times that replies have treated as past.
	hidden []hiddenExpiry
	// revived is the latest allowed loss that has left the key in an open slot.
	revived *event
	// refusal says why the latest allowed loss did not cover this key, or is empty.
	refusal string
}

func newKeyVersions() *keyVersions {
	absent := &version{shown: true, impliedFrom: neverImplied}
	return &keyVersions{all: []*version{absent}, live: []*version{absent}, modelled: absent}
}

// derive adds a version. It is live if its parent is.
func (k *keyVersions) derive(v *version) *version {
	k.all = append(k.all, v)
	if k.isLive(v.parent) {
		k.live = append(k.live, v)
	}
	return v
}

func (k *keyVersions) isLive(v *version) bool { return slices.Contains(k.live, v) }

// findLive returns the live version with a digest, or nil.
func (k *keyVersions) findLive(digest uint64) *version {
	if k.modelled.digest == digest && k.isLive(k.modelled) {
		return k.modelled
	}
	return latestWith(k.live, digest)
}

// latestWith returns the last of the versions that has a digest, or nil.
func latestWith(versions []*version, digest uint64) *version {
	for _, v := range slices.Backward(versions) {
		if v.digest == digest {
			return v
		}
	}
	return nil
}

// find returns the version that a node holds during an event, which is a live one if possible. A
// value that nobody wrote becomes a version without a parent.
func (k *keyVersions) find(held *model.Value, e *event) *version {
	digest := held.Digest()
	if v := k.findLive(digest); v != nil {
		return v
	}
	if v := k.findLive(k.saved(digest)); v != nil {
		return k.derive(&version{digest: digest, expireAt: held.Deadline(), parent: v, impliedFrom: neverImplied})
	}
	if held == nil { // a migration leaves expired keys behind without deleting them
		for _, v := range slices.Backward(k.live) {
			if model.Expired(v.expireAt, e.highestWall+1) {
				return k.derive(&version{parent: v, impliedFrom: v.expireAt + 1})
			}
		}
	}
	if v := latestWith(k.all, digest); v != nil {
		return v
	}
	return k.derive(&version{digest: digest, impliedFrom: neverImplied})
}

// show records that a reply depends on a live version, so that the key can no longer go back to an
// earlier one or to another branch. It returns the survivors of allowed losses that this reveals.
func (k *keyVersions) show(v *version) (survivors []*version) {
	unchanged := v == k.live[0]
	k.live = slices.DeleteFunc(k.live, func(other *version) bool { return other != v && !(unchanged && other.lingers) })
	for ; v != nil && !v.shown; v = v.parent {
		v.shown = true
		if v.loss != nil {
			survivors = append(survivors, v)
		}
	}
	return survivors
}

// addPartial adds a version for a surviving value that no command wrote; see
// allowedLoss.partial.
func (k *keyVersions) addPartial(held *model.Value) {
	if latestWith(k.all, held.Digest()) == nil {
		k.all = append(k.all, &version{digest: held.Digest(), expireAt: held.Deadline(), parent: k.all[0], impliedFrom: neverImplied})
	}
}

// rollBack makes an earlier version with the given digest live, if the loss covers every shown
// version that this undoes.
func (k *keyVersions) rollBack(digest uint64, loss *allowedLoss, lingers bool) {
	if k.findLive(digest) != nil {
		return
	}
	for _, past := range slices.Backward(k.all) {
		if past.digest != digest {
			continue
		}
		for _, from := range k.live {
			if lost := undone(from, past); !slices.ContainsFunc(lost, func(v *version) bool { return !v.isCoveredBy(loss) }) {
				survivor := &version{
					digest: digest, expireAt: past.expireAt, parent: past, impliedFrom: neverImplied, lingers: lingers, lost: lost, loss: loss,
				}
				k.all, k.live = append(k.all, survivor), append(k.live, survivor)
				return
			}
		}
		k.refusal = loss.reason + " does not allow that much loss"
		return
	}
}

// undone returns the shown versions that a key loses if it goes from one version to another, newest
// first.
func undone(from, to *version) (lost []*version) {
	kept := map[*version]bool{}
	for ; to != nil; to = to.parent {
		kept[to] = true
	}
	for ; from != nil && !kept[from]; from = from.parent {
		switch {
		case from.shown && from.event != nil:
			lost = append(lost, from)
		case !from.shown: // an earlier loss that no client has seen yet
			lost = append(lost, slices.DeleteFunc(slices.Clone(from.lost), func(v *version) bool { return kept[v] })...)
		}
	}
	return lost
}

// modelReaches reports whether the checker's model holds v at a wall time, without being told.
func (k *keyVersions) modelReaches(v *version, wall int64) bool {
	for ; v.digest != k.modelled.digest; v = v.parent {
		if wall < v.impliedFrom {
			return false
		}
	}
	return true
}

// saved returns the digest of the version from which dumps have made a value that is not
// live. It returns any other digest unchanged.
func (k *keyVersions) saved(digest uint64) uint64 {
	for range len(k.dumped) {
		if k.dumped[digest] == 0 || k.findLive(digest) != nil {
			break
		}
		if digest = k.dumped[digest]; latestWith(k.all, digest) != nil {
			break
		}
	}
	return digest
}
