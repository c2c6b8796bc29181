package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/wire"
)

// A shared setting is one that a client has changed for all members; see
// package core/internal/shared. The State stores it among the cluster-wide settings, as
//
//	name: "shared." and the name    value: "=" and the value, which may be empty or binary
//
// A value may hold hashes of passwords, so no String method shows it.
const (
	sharedPrefix      = "shared."
	sharedValuePrefix = "="
	// maxSharedBytes limits all shared settings together, so that they fit into one command.
	maxSharedBytes = 60 << 10
)

const _ = uint(MaxCommandBytes - maxSharedBytes - 1<<10)

func (set Setting) isShared() bool { return strings.HasPrefix(set.Name, sharedPrefix) }

// CanShare reports whether the format level allows shared settings in the cluster's mode.
func (s *State) CanShare() bool {
	return s.format >= Format9 || (s.format >= Format6 && s.Databases() > 0)
}

// Shared returns the shared settings, sorted by name.
func (s *State) Shared() (shared []Setting) {
	for _, set := range s.settings {
		if set.isShared() {
			shared = append(shared, Setting{set.Name[len(sharedPrefix):], set.Value[len(sharedValuePrefix):]})
		}
	}
	return shared
}

// SetShared changes shared settings, either all or none. It needs State.CanShare.
type SetShared struct {
	Set []Setting
	// Drop names settings that are no longer shared.
	Drop []string
}

// Kind implements Command.
func (SetShared) Kind() CommandKind { return kindSetShared }

func (c SetShared) apply(s *State) (*State, *Refusal) {
	next := s.copy()
	next.settings = slices.Clone(s.settings)
	drop := func(name string) {
		next.settings = slices.DeleteFunc(next.settings, func(set Setting) bool { return set.Name == sharedPrefix+name })
	}
	for _, name := range c.Drop {
		drop(name)
	}
	for _, set := range c.Set {
		drop(set.Name)
		next.settings = append(next.settings, Setting{sharedPrefix + set.Name, sharedValuePrefix + set.Value})
	}
	slices.SortFunc(next.settings, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	if slices.Equal(next.settings, s.settings) {
		return s, nil
	}
	if len(next.settings) > MaxSettings {
		return nil, &Refusal{Reason: ClusterFull, Detail: "settings"}
	}
	if detail := next.invalidShared(); detail != "" {
		return nil, &Refusal{Reason: InvalidSetting, Detail: detail}
	}
	return next, nil
}

// invalidShared returns why the shared settings are invalid, or "" if they are valid.
func (s *State) invalidShared() string {
	size := 0
	for _, set := range s.settings {
		switch {
		case !set.isShared():
			continue
		case !s.CanShare():
			return "shared settings need format level 9, or 6 in standalone mode"
		case !isSettingName(set.Name) || !strings.HasPrefix(set.Value, sharedValuePrefix):
			return "a malformed shared setting"
		}
		size += len(set.Name) + len(set.Value)
	}
	if size > maxSharedBytes {
		return fmt.Sprintf("the shared users and settings exceed %d bytes", maxSharedBytes)
	}
	return ""
}

func (c SetShared) appendBody(dst []byte) []byte {
	dst = appendSettings(dst, c.Set)
	dst = wire.AppendUvarint(dst, uint64(len(c.Drop)))
	for _, name := range c.Drop {
		dst = wire.AppendPrefixed(dst, []byte(name))
	}
	return dst
}

func (d *decoder) setShared() Command {
	c := SetShared{Set: d.settings()}
	for range d.Count(MaxSettings, 1) {
		c.Drop = append(c.Drop, string(d.Prefixed(MaxSettingName)))
	}
	return c
}

// String returns the command on one line, for traces.
func (c SetShared) String() string {
	var names []string
	for _, set := range c.Set {
		names = append(names, set.Name)
	}
	return fmt.Sprintf("share %q, and no longer %q", names, c.Drop)
}
