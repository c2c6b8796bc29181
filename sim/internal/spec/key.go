package spec

import (
	"math"
	"slices"
	"time"
)

// A Version is one state of a key. The versions of a key form a tree, because a write that no
// client has seen may be rolled back:
//
//	absent ── "a" ── "b" ─┬─ "c"          written by a primary that was then deposed
//	                      └─ "d" ── "e"
type Version struct {
	// Digest identifies the value and its expiry time. It is 0 if the key is absent.
	Digest   uint64
	ExpireAt int64
	Parent   *Version
	// Write is the change that made the version. It is nil if no node made one, as for the first
	// version and for what a node has kept after a loss.
	Write *Write
	// ImpliedFrom is the wall time from which the parent turns into this version without a client's
	// command, as when the key expires. It is NeverImplied if that cannot happen.
	ImpliedFrom int64
	// Lingers keeps the version live even after a reply has shown the key unchanged. It is set for
	// a change in a migrating slot that no command on the key has made: a flush, an expiry, an
	// eviction or an allowed loss. One end of the migration changes its copy of the key, the other
	// end then answers a read from its unchanged copy, and a later read finds the changed one.
	Lingers bool
	// Loss is set if the version is what a node has kept after an allowed loss. Lost then has the
	// versions that replies had shown and that the loss undid.
	Loss *Loss
	Lost []*Version

	// shown is set once a reply has depended on this version or on a descendant.
	shown bool
}

// NeverImplied is Version.ImpliedFrom for a version that only an operation can explain.
const NeverImplied = math.MaxInt64

// A Key has the versions of one key. A node that answers a command on the key must hold a live
// version. For a single key, that rule covers promises 2, 4 and 5 of docs/store/guarantees.md,
// whether the key reached the node by replication, migration or recovery.
type Key struct {
	// All has every version, oldest first.
	All []*Version
	// Live has the versions that the key may have now: first the last one that a reply has shown,
	// then those that writes and allowed losses have made since.
	Live []*Version
	// Refusal says why the latest loss did not cover this key, or is empty.
	Refusal string
}

// NewKey returns a key that is absent.
func NewKey() Key {
	absent := &Version{shown: true, ImpliedFrom: NeverImplied}
	return Key{All: []*Version{absent}, Live: []*Version{absent}}
}

// Derive adds a version. It is live if its parent is.
func (k *Key) Derive(v *Version) *Version {
	k.All = append(k.All, v)
	if k.IsLive(v.Parent) {
		k.Live = append(k.Live, v)
	}
	return v
}

// IsLive reports whether the key may have a version now.
func (k *Key) IsLive(v *Version) bool { return slices.Contains(k.Live, v) }

// Latest returns the last of the versions that has a digest, or nil.
func Latest(versions []*Version, digest uint64) *Version {
	for _, v := range slices.Backward(versions) {
		if v.Digest == digest {
			return v
		}
	}
	return nil
}

// Show records that a reply, which arrived at the given time, depends on the live version v. The
// key can then no longer go back to an earlier version or to another branch, so v becomes the only
// live one, apart from those that linger. Show returns the versions with a Loss among v and its
// ancestors that no reply had shown before, so that the caller can count the lost writes.
func (k *Key) Show(v *Version, at time.Duration) (survivors []*Version) {
	unchanged := v == k.Live[0]
	k.Live = slices.DeleteFunc(k.Live, func(other *Version) bool { return other != v && !(unchanged && other.Lingers) })
	for ; v != nil && !v.shown; v = v.Parent {
		v.shown = true
		if v.Write != nil {
			v.Write.ShownAt = at
		}
		if v.Loss != nil {
			survivors = append(survivors, v)
		}
	}
	return survivors
}

// RollBack lets the key go back to an earlier version with the given digest, by adding a live child
// of that version. It does so only if the loss covers every shown write that this undoes, and
// otherwise sets Refusal. It does nothing if the digest is unknown or already live.
//
// No reply can tell versions with the same digest apart, so the latest one may be on another branch
// than the one that a reply is recorded to have shown. RollBack therefore also tries the nearest
// ancestor with the digest.
func (k *Key) RollBack(digest uint64, loss *Loss, lingers bool) {
	latest := Latest(k.All, digest)
	if latest == nil || Latest(k.Live, digest) != nil {
		return
	}
	for _, from := range k.Live {
		if k.addSurvivor(from, latest, loss, lingers) {
			return
		}
	}
	for _, from := range k.Live {
		ancestor := from.ancestor(digest)
		if ancestor == nil {
			continue
		}
		if k.addSurvivor(from, ancestor, loss, lingers) {
			return
		}
	}
	k.Refusal = "the rule \"" + loss.Reason() + "\" does not cover that write"
}

// addSurvivor adds a live child of past if the loss covers every shown write that the key loses by
// going there from the version from. It reports whether it did. The loss need not cover a write that
// from lacks already, by an earlier loss that no reply has shown.
func (k *Key) addSurvivor(from, past *Version, loss *Loss, lingers bool) bool {
	lost := Undone(from, past)
	pending := from.PendingLosses()
	isForbidden := func(v *Version) bool { return loss.Covers(v.Write) == "" && !slices.Contains(pending, v) }
	if slices.ContainsFunc(lost, isForbidden) {
		return false
	}
	survivor := &Version{
		Digest: past.Digest, ExpireAt: past.ExpireAt, Parent: past, ImpliedFrom: NeverImplied, Lingers: lingers,
		Loss: from.withPendingRules(loss), Lost: lost,
	}
	k.All = append(k.All, survivor)
	k.Live = append(k.Live, survivor)
	return true
}

// PendingLosses returns the versions that a reply would show to be lost if it depended on v.
func (v *Version) PendingLosses() (lost []*Version) {
	for ; v != nil && !v.shown; v = v.Parent {
		lost = append(lost, v.Lost...)
	}
	return lost
}

// withPendingRules adds to a copy of loss the rules that allowed PendingLosses, so that each lost write
// counts under a rule.
func (v *Version) withPendingRules(loss *Loss) *Loss {
	grants := slices.Clip(loss.grants)
	for ; v != nil && !v.shown; v = v.Parent {
		if v.Loss == nil {
			continue
		}
		for _, g := range v.Loss.grants {
			if !slices.Contains(grants, g) {
				grants = append(grants, g)
			}
		}
	}
	return &Loss{grants}
}

// ancestor returns the nearest of v and its ancestors that has the digest, or nil.
func (v *Version) ancestor(digest uint64) *Version {
	for v != nil && v.Digest != digest {
		v = v.Parent
	}
	return v
}

// Undone returns the shown versions that a key loses if it goes from one version to another, newest
// first.
//
// It leaves out the versions that an earlier loss among the ancestors of to has undone already, so
// that no write is lost twice. Suppose that a deletion is lost, and the key then expires. No reply
// can tell that from the deletion, so the next write is derived from the deletion. A second loss
// must cover that write, but need not cover the deletion.
func Undone(from, to *Version) (lost []*Version) {
	kept := map[*Version]bool{}
	lostBefore := map[*Version]bool{}
	for ; to != nil; to = to.Parent {
		kept[to] = true
		for _, v := range to.Lost {
			lostBefore[v] = true
		}
	}
	for ; from != nil && !kept[from]; from = from.Parent {
		switch {
		case lostBefore[from]:
		case from.shown && from.Write != nil:
			lost = append(lost, from)
		case !from.shown: // an earlier loss that no client has seen yet
			lost = append(lost, slices.DeleteFunc(slices.Clone(from.Lost), func(v *Version) bool { return kept[v] })...)
		}
	}
	return lost
}
