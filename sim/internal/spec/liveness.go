package spec

import (
	"slices"
	"time"
)

// A Service describes a shard to Outage, which decides whether it must accept writes. It names only
// the hosts that run and can write their logs.
type Service struct {
	// InSync has the in-sync members, of which a write needs MinInSync.
	InSync    []string
	MinInSync int
	// Of those, Manual are the replicas whose settings forbid an automatic failover. Restarted have
	// restarted since they were listed, in a shard with other members. Behind is the primary if it
	// is one of these, and a member has applied an entry beyond its log.
	Manual, Restarted, Behind []string
	// Torn are those of Restarted whose data log had failed when a boot ended, so that the others
	// may have entries that they lack.
	Torn []string
	// Quorums has the sets of voters of which a change needs a majority: two during a change of the
	// voters. A voter that does not run has the name "".
	Quorums [][]string
	// Moved are the hosts whose address differs from the one in the newest configuration, or in the
	// configuration of such a host. They learn each other's new addresses only from a host that has
	// not moved, so a group needs one.
	Moved []string
}

// Deadline returns how long a shard may take to serve again once Outage has no reason for it to be
// down. It allows for two failovers, six raft elections and twenty syncs.
func Deadline(lease, grace, election, sync time.Duration) time.Duration {
	return 2*(grace+lease) + 6*election + 20*sync
}

// Outage returns why a shard may be down now, or 0 if it must serve. It must if a candidate,
// enough in-sync members and a majority of the voters can all reach each other. What the remaining
// nodes and links do is no excuse, so a node that is cut off in one direction or from some peers
// must not hold the others up.
func (o *Oracle) Outage(s *Service, now time.Duration) Condition {
	if o.Holds(LostRecords, Case{To: now}) {
		return LostVotes // raft relies on what a voter has synced
	}
	// Each row adds a demand. The first that no group of hosts meets is the reason.
	demand, candidates := Service{InSync: s.InSync}, slices.Clone(s.InSync)
	exclude := func(hosts []string) {
		candidates = slices.DeleteFunc(candidates, func(host string) bool { return slices.Contains(hosts, host) })
	}
	short := s.Torn // in a lossless run, no other restart loses anything
	if o.outside != "" {
		short = s.Restarted
	}
	for _, row := range []struct {
		reason Condition
		add    func()
	}{
		{NoMember, func() {}},
		{NoMajority, func() { demand.Quorums = s.Quorums }},
		{BelowMinInSync, func() { demand.MinInSync = s.MinInSync }},
		{Scattered, func() { demand.Moved = s.Moved }},
		{ManualFailover, func() { exclude(s.Manual) }},
		// Such a member waits for the others, which may have a longer log (R9).
		{MayBeShort, func() { exclude(short) }},
		// The entry may be a deposed primary's that never committed. But a restarted primary cannot
		// tell that from running on an older copy of its directory (R8).
		{MayBeACopy, func() { exclude(s.Behind) }},
	} {
		row.add()
		if !o.canServe(&demand, candidates, now) {
			return row.reason
		}
	}
	return 0
}

// canServe reports whether a candidate for the primary's role reaches enough other hosts.
func (o *Oracle) canServe(s *Service, candidates []string, now time.Duration) bool {
	others := slices.Concat(slices.Concat(s.Quorums...), s.InSync)
	slices.Sort(others)
	others = slices.Compact(others)
	return slices.ContainsFunc(candidates, func(candidate string) bool {
		return o.reaches(candidate, nil, now) && o.completes(s, []string{candidate}, others, now)
	})
}

// completes reports whether group can be extended, by hosts from others that reach all its members,
// until it has enough voters and in-sync members.
func (o *Oracle) completes(s *Service, group, others []string, now time.Duration) bool {
	if s.suffices(group) {
		return true
	}
	for i, host := range others {
		if host == "" || host == group[0] || !o.reaches(host, group, now) {
			continue
		}
		if o.completes(s, append(slices.Clip(group), host), others[i+1:], now) {
			return true
		}
	}
	return false
}

// reaches reports whether no fault disturbs a host, or its link to any host of a group.
func (o *Oracle) reaches(host string, group []string, now time.Duration) bool {
	undisturbed := func(peer string) bool {
		return o.disturbance(&Case{Node: host, Peer: peer, From: now, To: now}, delaysStreams, false) == ""
	}
	return undisturbed(host) && !slices.ContainsFunc(group, func(peer string) bool { return !undisturbed(peer) })
}

func (s *Service) suffices(group []string) bool {
	count := func(hosts []string) (n int) {
		for _, host := range hosts {
			if slices.Contains(group, host) {
				n++
			}
		}
		return n
	}
	lacksMajority := func(voters []string) bool { return len(voters) > 0 && 2*count(voters) <= len(voters) }
	scattered := len(group) > 1 && count(s.Moved) == len(group)
	return !scattered && count(s.InSync) >= s.MinInSync && !slices.ContainsFunc(s.Quorums, lacksMajority)
}
