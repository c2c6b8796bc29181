package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// finding is a problem of a cluster, in plain words.
type finding struct {
	severity verdict
	// node is the node concerned, or nil.
	node *survey.Node
	text string
}

// findings are sorted by falling severity.
type findings []finding

func (f *findings) add(severity verdict, node *survey.Node, format string, args ...any) {
	*f = append(*f, finding{severity, node, fmt.Sprintf(format, args...)})
}

func (f findings) verdict() verdict {
	if len(f) == 0 {
		return healthy
	}
	return f[0].severity
}

// diagnose returns all problems of a cluster.
func diagnose(c *survey.Cluster) (f findings) {
	for _, shard := range c.Shards {
		f.checkShard(shard)
		f.checkSlowMembers(shard)
		f.checkThrottle(shard)
		f.compareMembers(shard)
	}
	if unassigned := c.Unassigned(); !unassigned.Empty() {
		f.add(down, nil, "No shard owns the slots %s.", remote.Brief(unassigned))
	}
	f.checkVoters(c)
	if !awaitsTakeOver(c) { // the nodes give their own remedy, and nothing is lost
		f.adviseOnFailedPrimaries(c)
	}
	for _, shard := range c.Shards {
		for _, n := range shard {
			f.checkNode(n)
			f.checkLoop(n, len(shard))
		}
	}
	f.checkCluster(c)
	f.checkFormats(c)
	f.checkBus(c)
	slices.SortStableFunc(f, func(a, b finding) int { return cmp.Compare(b.severity, a.severity) })
	return f
}

func (f *findings) checkShard(shard []*survey.Node) {
	switch primary := shard[0]; {
	case primary.Slots.Empty():
	case primary.Err != nil:
		f.add(down, primary, "The primary of the slots %s, %s, cannot be reached.", remote.Brief(primary.Slots), primary)
	case primary.Number("ember_too_few_in_sync") == 1:
		f.add(down, primary, "%s refuses writes to the slots %s, because fewer members are in sync than min-in-sync or "+
			"min-replicas-to-write asks for. Start or add a replica. "+
			"If the others are gone for good, CLUSTER FORGET them, or lower that setting.",
			primary, remote.Brief(primary.Slots))
	case !primary.Ready():
		f.add(down, primary, "The primary of the slots %s, %s, is not ready.", remote.Brief(primary.Slots), primary)
	case primary.Field("cluster_state") != "ok":
		f.add(down, primary, "%s refuses commands on the slots %s: %s.", primary, remote.Brief(primary.Slots),
			cmp.Or(primary.Field("cluster_fail_reason"), "it finds other slots unserved, and cluster-require-full-coverage is set"))
	case primary.Field("cluster_missing_slots") != "":
		f.add(down, primary, "%s owns the slots %s but has given their keys away.", primary, primary.Field("cluster_missing_slots"))
	case len(shard) > 1 && primary.Number("ember_in_sync_replicas") == 0:
		f.add(degraded, primary, "No replica of %s is in sync, so none can take over the slots %s.", primary, remote.Brief(primary.Slots))
	}
}

// checkSlowMembers names the members for which a primary's writes keep waiting.
func (f *findings) checkSlowMembers(shard []*survey.Node) {
	primary := shard[0]
	if loopDelayPercent(primary) >= delayedLoop {
		return // it cannot judge the others
	}
	if allReplicasLookSlow(shard) {
		f.add(atRisk, primary, "All replicas of %s look slow to it. Check its own network and CPU, and then their disks.", primary)
	}
	for i := range shard {
		member, field := nthMember(shard, i)
		if member == nil || survey.Part(field, "slow") == 0 {
			continue
		}
		switch percent := survey.Part(field, "recent_wait_percent"); {
		case member == primary:
			f.add(atRisk, member, "The disk of %s is slow: its writes wait for it %d%% of the time.", member, percent)
		case allReplicasLookSlow(shard):
		case member.Field("ember_in_sync") == "0":
			f.add(atRisk, member, "%s is slow, so %s keeps it out of the in-sync set. Check its disk, CPU and network.", member, primary)
		case primary.Field("ember_replication_ack") == "async":
			f.add(atRisk, member, "%s is slow: it lags behind %s %d%% of the time. Check its disk and its CPU.", member, primary, percent)
		default:
			f.add(atRisk, member,
				"%s is slow: the writes of %s wait for it %d%% of the time. Check its disk, and the network and CPU of both.",
				member, primary, percent)
		}
	}
}

// checkThrottle names the replicas for which a primary slows its writes.
func (f *findings) checkThrottle(shard []*survey.Node) {
	for i := range shard {
		if member, field := nthMember(shard, i); member != nil && survey.Part(field, "throttles") != 0 {
			f.add(atRisk, member, "%s slows its writes until %s has caught up. Check the network between them.", shard[0], member)
		}
	}
}

// nthMember returns a field ember_memberN of a shard's primary, and the node that it describes or nil.
func nthMember(shard []*survey.Node, nth int) (member *survey.Node, field string) {
	field = shard[0].Field("ember_member" + strconv.Itoa(nth))
	at := slices.IndexFunc(shard, func(n *survey.Node) bool { return strings.HasPrefix(field, "id="+n.ID+",") })
	if at < 0 {
		return nil, field
	}
	return shard[at], field
}

// allReplicasLookSlow reports whether a primary has several replicas, and finds each of them slow.
func allReplicasLookSlow(shard []*survey.Node) bool {
	for i := 1; i < len(shard); i++ {
		if survey.Part(shard[0].Field("ember_member"+strconv.Itoa(i)), "slow") == 0 {
			return false
		}
	}
	return len(shard) > 2
}

// awaitsTakeOver reports whether the nodes wait for a primary of the nodes.conf of Redis.
func awaitsTakeOver(c *survey.Cluster) bool {
	return slices.ContainsFunc(c.Nodes, func(n *survey.Node) bool { return n.Host == topology.UnknownHost && !n.Slots.Empty() })
}

// adviseOnFailedPrimaries says how to bring back the slots whose primary has failed. Each
// remedy needs a majority of the voters, so without one it says how to get that back.
func (f *findings) adviseOnFailedPrimaries(c *survey.Cluster) {
	if voters, answering := c.CountVoters(); answering-c.CountAbstaining() <= voters/2 && voters > 0 {
		f.add(degraded, nil, "Start the missing voters if you can. If their disks are gone for good, stop the surviving nodes "+
			"and run embernode recover on one of them, as \"A majority of the voters is lost\" in docs/store/recovery.md describes.")
		return
	}
	hasKeys := func(n *survey.Node) bool { return n.Answers() && survey.KeysOf(n) != "0" }
	for _, shard := range c.Shards {
		primary := shard[0]
		if mayAwaitMember(shard) {
			f.add(down, primary, "If the members for the slots %s have restarted and wait for one that will not return, "+
				"set longest-log-timeout on each to go on without it. That can lose writes.", remote.Brief(primary.Slots))
		}
		if !primary.Failed || primary.Answers() || primary.Slots.Empty() {
			continue
		}
		if at := slices.IndexFunc(shard, hasKeys); at >= 0 {
			f.add(down, primary, "If no replica takes over and %s has lost its disk, send CLUSTER FAILOVER TAKEOVER to %s. "+
				"That can lose writes.", primary, shard[at])
		} else if c.Standalone() {
			f.add(down, primary, "No node that answers has keys. If the others have lost their disks, start all nodes "+
				"with empty directories and run: embernode restore-cluster BACKUP %s", c.Source.Address)
		}
	}
	if silent := c.SlotsOfSilentShards(); !silent.Empty() {
		f.add(down, nil, "No member answers for the slots %s. If all have lost their disks, start them with empty directories "+
			"and run: embernode restore-cluster --slots %q BACKUP %s", remote.Brief(silent), silent, c.Source.Address)
	}
}

// mayAwaitMember reports whether a shard does not serve, and has both failed and running members.
func mayAwaitMember(shard []*survey.Node) bool {
	isMissing := func(n *survey.Node) bool { return n.Failed && !n.Answers() }
	isDown := !shard[0].Slots.Empty() && !shard[0].Ready()
	return isDown && slices.ContainsFunc(shard, isMissing) && slices.ContainsFunc(shard, (*survey.Node).Answers)
}

func (f *findings) checkVoters(c *survey.Cluster) {
	voters, answering := c.CountVoters()
	abstaining := c.CountAbstaining()
	switch majority := voters/2 + 1; {
	case answering > voters:
		f.add(degraded, nil, "The cluster is still adding voters: raft has %d of %d.", voters, answering)
	case answering == voters:
	case answering < majority:
		f.add(degraded, nil, "Only %d of %d voters can be reached. Without a majority there is no failover, and no node can restart.", answering, voters)
	case answering-abstaining < majority:
		f.add(degraded, nil, "Only %d of %d voters can vote, because one that is restored from a backup must first be readmitted. "+
			"Without a majority there is no failover, and no node can restart.", answering-abstaining, voters)
	case answering == majority:
		f.add(degraded, nil, "Only %d of %d voters can be reached. If one more fails, there is no failover.", answering, voters)
	}
}

// Status names an event loop that is late for delayedLoop percent of the time, and warns from
// starvedLoop on. An idle node on a busy host reaches the former, which must not fail a script.
const (
	delayedLoop = 25
	starvedLoop = 50
)

// checkLoop names a late event loop. It also warns in place of checkSlowMembers.
func (f *findings) checkLoop(n *survey.Node, members int) {
	percent := loopDelayPercent(n)
	if percent < delayedLoop {
		return
	}
	hasSlowMember := false
	for i := range members {
		hasSlowMember = hasSlowMember || survey.Part(n.Field("ember_member"+strconv.Itoa(i)), "slow") != 0
	}
	severity := healthy
	if percent >= starvedLoop || hasSlowMember {
		severity = atRisk
	}
	f.add(severity, n, "The event loop of %s is late %d%% of the time. Check its CPU limit and its host's load, then SLOWLOG and its disk.",
		n, percent)
}

func loopDelayPercent(n *survey.Node) int64 { return n.Number("ember_loop_recent_delay_percent") }

// nearLimit is the percentage of a limit at which status warns.
const nearLimit = 90

func (f *findings) checkNode(n *survey.Node) {
	switch {
	case n.Err != nil && n.Failed:
		f.add(degraded, n, "A node has failed: %v.", n.Err)
	case n.Err != nil:
		f.add(degraded, n, "A node is unreachable from here, but not flagged as failed: %v.", n.Err)
	case !n.Ready():
		f.add(degraded, n, "%s is not ready: %s.", n, n.WhyNotReady())
	case n.Failed:
		f.add(degraded, n, "%s answers here, but other nodes cannot reach its bus port.", n)
	}
	f.checkUDP(n)
	f.checkMemory(n)
	if limit := n.Number("maxclients"); limit > 0 && 100*n.Number("connected_clients") >= limit*nearLimit {
		f.add(atRisk, n, "%s has %d clients, and accepts %d.", n, n.Number("connected_clients"), limit)
	}
	if n.Ready() && n.Field("aof_last_write_status") == "err" {
		f.add(degraded, n, "The disk of %s is nearly full, so it accepts only deletions. Delete keys or enlarge it.", n)
	}
	if n.Number("cluster_placement_lacks_memory") == 1 {
		f.add(atRisk, n, "%s refuses slots from self-repair, because they would exceed its maxmemory.", n)
	}
	if n.Field("rdb_last_bgsave_status") == "err" {
		f.add(atRisk, n, "The last save of %s failed.", n)
	}
	if dump := n.Field("ember_unloaded_dump"); dump != "" {
		f.add(healthy, n, "%s has not loaded the dump %s. Remove the file if you do not need it. "+
			"To replace the keys with its own, run on that host: %s", n, dump, n.Field("ember_unloaded_dump_command"))
	}
	if n.Number("ember_unclean_takeovers") > 0 {
		f.add(atRisk, n, "%s has taken over without being in sync, so acknowledged writes may be lost.", n)
	}
	switch left := time.Duration(n.Number("tls_certificate_expires_in_seconds")) * time.Second; n.Field("tls_certificate_status") {
	case "expiring":
		f.add(atRisk, n, "A TLS certificate of %s expires in %s. Renew it.", n, roughly(left))
	case "expired":
		f.add(degraded, n, "A TLS certificate of %s expired %s ago, so new connections fail. Renew it before any node restarts.",
			n, roughly(-left))
	}
	if n.Marker != "" {
		f.add(atRisk, n, "%s", describeUnfinishedRestore(n.Marker))
	}
	if locked, _ := slots.ParseSet(n.Field(survey.LockedSlotsField)); !locked.Empty() && n.Primary == "" {
		severity := atRisk
		if locked.Overlaps(n.Slots) {
			severity = down
		}
		f.add(severity, n, "%s has locked the slots %s for restore-cluster. If that has stopped, run it again. "+
			"To give it up, send the node: CLUSTER UNLOCKSLOTSRANGE %s",
			n, remote.Brief(locked), strings.Join(remote.RangeArguments(locked), " "))
	}
	if keys := n.Number("cluster_orphaned_keys"); keys > 0 && n.Primary == "" {
		f.add(atRisk, n, "%s hides %d orphaned keys of the slots %s. Adopt or delete them.", n, keys, n.Field("cluster_orphaned_slots"))
	}
}

// checkUDP names a firewall that opens the bus port only for TCP. A meeting may also have failed
// because no node had that address, so that is only a note.
func (f *findings) checkUDP(n *survey.Node) {
	const advice = "Open the cluster bus port for UDP too, or set cluster-bus-udp no on all nodes."
	switch n.Field("cluster_udp_problem") {
	case "blocked":
		f.add(atRisk, n, "%s gets answers from other nodes only over TCP. %s", n, advice)
	case "unanswered":
		f.add(healthy, n, "%s has tried to meet another node, and has never received a datagram, so UDP may be blocked. %s", n, advice)
	}
}

// checkMemory warns of a node near its limit, unless it can evict keys, as a full cache does.
func (f *findings) checkMemory(n *survey.Node) {
	used, limit := n.Number("used_memory"), n.Number("maxmemory")
	evicts := n.Field("maxmemory_policy") != "noeviction" && n.Field("ember_evictable_keys") != "0"
	switch {
	case limit <= 0 || evicts:
	case used > limit && n.Primary == "":
		f.add(atRisk, n, "%s has reached its memory limit and has no key to evict, so it refuses writes with OOM.", n)
	case used >= limit/100*nearLimit:
		f.add(atRisk, n, "%s uses %d%% of its memory limit, and refuses writes at 100%%.", n, 100*used/limit)
	}
}

// roughly returns a duration in days if it has several.
func roughly(d time.Duration) string {
	if days := d / (24 * time.Hour); days > 1 {
		return fmt.Sprintf("%d days", days)
	}
	return d.String()
}

func (f *findings) checkCluster(c *survey.Cluster) {
	switch state := c.Source.Field("cluster_placement_state"); {
	case state == "repairing":
		f.add(degraded, nil, "The cluster is still assigning slots or replicas.")
	case state == "degraded" && !slices.ContainsFunc(*f, func(other finding) bool { return other.severity > atRisk }):
		f.add(degraded, nil, "The cluster has fewer shards or in-sync replicas than CLUSTER PLACEMENT asks for.")
	}
	for i := range c.Source.Number("cluster_placement_warnings") {
		warning := c.Source.Field("cluster_placement_warning_" + strconv.FormatInt(i, 10))
		if warning == "" {
			break
		}
		f.add(atRisk, nil, "%s.", strings.ToUpper(warning[:1])+strings.TrimSuffix(warning[1:], "."))
	}
	var versions []string
	for _, n := range c.Nodes {
		if version := n.Field("ember_version"); version != "" && !slices.Contains(versions, version) {
			versions = append(versions, version)
		}
	}
	if slices.Sort(versions); len(versions) > 1 {
		f.add(atRisk, nil, "The nodes run different versions: %s.", strings.Join(versions, ", "))
	}
}

// checkFormats names the nodes that a cluster has left behind at an old format level. One that was only cut
// off meanwhile serves by its last configuration, because it cannot read a later one.
func (f *findings) checkFormats(c *survey.Cluster) {
	hasRisen := func(n *survey.Node) bool {
		return n.Number("cluster_format_level") >= int64(topology.LowestServedFormat)
	}
	if !slices.ContainsFunc(c.Nodes, hasRisen) {
		return
	}
	for _, n := range c.Nodes {
		if n.Err == nil && !hasRisen(n) {
			f.add(down, n, "%s is still at an old format level, and may serve slots that it has lost. "+
				"Stop it, and start this release on its directory.", n)
		}
	}
}

// checkBus notes an unprotected bus. That leaves the verdict as it is, because a firewall may
// protect the port.
func (f *findings) checkBus(c *survey.Cluster) {
	const remedy = "Set cluster-secret-file or tls-cluster on all nodes, unless a firewall protects that port."
	var open []string
	onlyPassword := false
	for _, n := range c.Nodes {
		switch n.Field("cluster_bus_protection") {
		case "none":
			open = append(open, n.Address)
		case "password":
			onlyPassword = true
		}
	}
	const named = 3
	if len(open) > named {
		open = append(open[:named], fmt.Sprintf("and %d more", len(open)-named))
	}
	switch {
	case len(open) > 0:
		f.add(healthy, nil, "The cluster bus of %s is unprotected: any host that reaches it can read and change the data. %s",
			strings.Join(open, ", "), remedy)
	case onlyPassword && len(c.Nodes) > 1:
		f.add(healthy, nil, "A new node needs the password, but the members' traffic on the cluster bus is unprotected. %s", remedy)
	}
}

// describeUnfinishedRestore says what a marker means, and what to do.
func describeUnfinishedRestore(marker string) string {
	const text = "A restore-cluster is running or was interrupted, so keys of the backup of %s may be missing. If it has stopped, %s."
	taken, ranges := survey.ParseMarker(marker)
	if ranges == "" {
		return fmt.Sprintf(text, taken, "run it again with --flush")
	}
	return fmt.Sprintf(text, taken, fmt.Sprintf("run it again with --slots %q", ranges))
}
