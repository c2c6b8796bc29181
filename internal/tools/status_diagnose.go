package tools

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// finding is a problem of a cluster, in plain words.
type finding struct {
	severity verdict
	// node is the node concerned, or nil.
	node *surveyedNode
	text string
}

// findings are sorted by falling severity.
type findings []finding

func (f *findings) add(severity verdict, node *surveyedNode, format string, args ...any) {
	*f = append(*f, finding{severity, node, fmt.Sprintf(format, args...)})
}

func (f findings) verdict() verdict {
	if len(f) == 0 {
		return healthy
	}
	return f[0].severity
}

// diagnose returns all problems of a cluster.
func diagnose(c *surveyedCluster) (f findings) {
	for _, shard := range c.shards {
		f.checkShard(shard)
		f.checkSlowMembers(shard)
		f.checkThrottle(shard)
		f.compareMembers(shard)
	}
	if unassigned := c.unassigned(); !unassigned.Empty() {
		f.add(down, nil, "No shard owns the slots %s.", brief(unassigned))
	}
	f.checkVoters(c)
	if !c.awaitsTakeOver() { // the nodes give their own remedy, and nothing is lost
		f.adviseOnFailedPrimaries(c)
	}
	for _, shard := range c.shards {
		for _, n := range shard {
			f.checkNode(n)
			f.checkLoop(n, len(shard))
		}
	}
	f.checkCluster(c)
	f.checkBus(c)
	slices.SortStableFunc(f, func(a, b finding) int { return cmp.Compare(b.severity, a.severity) })
	return f
}

func (n *surveyedNode) whyNotReady() string {
	return cmp.Or(n.field("ember_not_ready_reason"), "it does not serve, or does not follow its primary")
}

// ready reports whether a node answers and is ready. Earlier releases do not say, so for them it
// goes by the state of the cluster and of the link.
func (n *surveyedNode) ready() bool {
	if n.err != nil || n.field("ember_ready") != "" {
		return n.field("ember_ready") == "1"
	}
	return n.field("cluster_state") == "ok" && n.field("master_link_status") != "down" && n.number("master_sync_in_progress") == 0
}

func (f *findings) checkShard(shard []*surveyedNode) {
	switch primary := shard[0]; {
	case primary.slots.Empty():
	case primary.err != nil:
		f.add(down, primary, "The primary of the slots %s, %s, cannot be reached.", brief(primary.slots), primary)
	case !primary.ready():
		f.add(down, primary, "The primary of the slots %s, %s, is not ready.", brief(primary.slots), primary)
	case primary.field("cluster_state") != "ok":
		f.add(down, primary, "%s refuses commands on the slots %s: %s.", primary, brief(primary.slots),
			cmp.Or(primary.field("cluster_fail_reason"), "it finds other slots unserved, and cluster-require-full-coverage is set"))
	case primary.field("cluster_missing_slots") != "":
		f.add(down, primary, "%s owns the slots %s but has given their keys away.", primary, primary.field("cluster_missing_slots"))
	case len(shard) > 1 && primary.number("ember_in_sync_replicas") == 0:
		f.add(degraded, primary, "No replica of %s is in sync, so none can take over the slots %s.", primary, brief(primary.slots))
	}
}

// checkSlowMembers names the members for which a primary's writes keep waiting.
func (f *findings) checkSlowMembers(shard []*surveyedNode) {
	primary := shard[0]
	if primary.loopDelayPercent() >= delayedLoop {
		return // it cannot judge the others
	}
	if allReplicasLookSlow(shard) {
		f.add(atRisk, primary, "All replicas of %s look slow to it. Check its own network and CPU, and then their disks.", primary)
	}
	for i := range shard {
		member, field := nthMember(shard, i)
		if member == nil || part(field, "slow") == 0 {
			continue
		}
		switch percent := part(field, "recent_wait_percent"); {
		case member == primary:
			f.add(atRisk, member, "The disk of %s is slow: its writes wait for it %d%% of the time.", member, percent)
		case allReplicasLookSlow(shard):
		case member.field("ember_in_sync") == "0":
			f.add(atRisk, member, "%s is slow, so %s keeps it out of the in-sync set. Check its disk, CPU and network.", member, primary)
		case primary.field("ember_replication_ack") == "async":
			f.add(atRisk, member, "%s is slow: it lags behind %s %d%% of the time. Check its disk and its CPU.", member, primary, percent)
		default:
			f.add(atRisk, member,
				"%s is slow: the writes of %s wait for it %d%% of the time. Check its disk, and the network and CPU of both.",
				member, primary, percent)
		}
	}
}

// checkThrottle names the replicas for which a primary slows its writes.
func (f *findings) checkThrottle(shard []*surveyedNode) {
	for i := range shard {
		if member, field := nthMember(shard, i); member != nil && part(field, "throttles") != 0 {
			f.add(atRisk, member, "%s slows its writes until %s has caught up. Check the network between them.", shard[0], member)
		}
	}
}

// nthMember returns a field ember_memberN of a shard's primary, and the node that it describes or nil.
func nthMember(shard []*surveyedNode, nth int) (member *surveyedNode, field string) {
	field = shard[0].field("ember_member" + strconv.Itoa(nth))
	at := slices.IndexFunc(shard, func(n *surveyedNode) bool { return strings.HasPrefix(field, "id="+n.id+",") })
	if at < 0 {
		return nil, field
	}
	return shard[at], field
}

// allReplicasLookSlow reports whether a primary has several replicas, and finds each of them slow.
func allReplicasLookSlow(shard []*surveyedNode) bool {
	for i := 1; i < len(shard); i++ {
		if part(shard[0].field("ember_member"+strconv.Itoa(i)), "slow") == 0 {
			return false
		}
	}
	return len(shard) > 2
}

// awaitsTakeOver reports whether the nodes wait for a primary of the nodes.conf of Redis.
func (c *surveyedCluster) awaitsTakeOver() bool {
	return slices.ContainsFunc(c.nodes, func(n *surveyedNode) bool { return n.host == topology.UnknownHost && !n.slots.Empty() })
}

// adviseOnFailedPrimaries says how to bring back the slots whose primary has failed. Each
// remedy needs a majority of the voters, so without one it says how to get that back.
func (f *findings) adviseOnFailedPrimaries(c *surveyedCluster) {
	if voters, answering := c.countVoters(); answering-c.countAbstaining() <= voters/2 && voters > 0 {
		f.add(degraded, nil, "Start the missing voters if you can. If their disks are gone for good, stop the surviving nodes "+
			"and run embernode recover on one of them, as \"A majority of the voters is lost\" in docs/store/recovery.md describes.")
		return
	}
	hasKeys := func(n *surveyedNode) bool { return n.answers() && keysOf(n) != "0" }
	for _, shard := range c.shards {
		primary := shard[0]
		if mayAwaitMember(shard) {
			f.add(down, primary, "If the members for the slots %s have restarted and wait for one that will not return, "+
				"set longest-log-timeout on each to go on without it. That can lose writes.", brief(primary.slots))
		}
		if !primary.failed || primary.answers() || primary.slots.Empty() {
			continue
		}
		if at := slices.IndexFunc(shard, hasKeys); at >= 0 {
			f.add(down, primary, "If no replica takes over and %s has lost its disk, send CLUSTER FAILOVER TAKEOVER to %s. "+
				"That can lose writes.", primary, shard[at])
		} else if c.standalone() {
			f.add(down, primary, "No node that answers has keys. If the others have lost their disks, start all nodes "+
				"with empty directories and run: embernode restore-cluster BACKUP %s", c.source.address)
		}
	}
	if silent := c.slotsOfSilentShards(); !silent.Empty() {
		f.add(down, nil, "No member answers for the slots %s. If all have lost their disks, start them with empty directories "+
			"and run: embernode restore-cluster --slots %q BACKUP %s", brief(silent), silent, c.source.address)
	}
}

// mayAwaitMember reports whether a shard does not serve, and has both failed and running members.
func mayAwaitMember(shard []*surveyedNode) bool {
	isMissing := func(n *surveyedNode) bool { return n.failed && !n.answers() }
	isDown := !shard[0].slots.Empty() && !shard[0].ready()
	return isDown && slices.ContainsFunc(shard, isMissing) && slices.ContainsFunc(shard, (*surveyedNode).answers)
}

func (f *findings) checkVoters(c *surveyedCluster) {
	voters, answering := c.countVoters()
	abstaining := c.countAbstaining()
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
func (f *findings) checkLoop(n *surveyedNode, members int) {
	percent := n.loopDelayPercent()
	if percent < delayedLoop {
		return
	}
	hasSlowMember := false
	for i := range members {
		hasSlowMember = hasSlowMember || part(n.field("ember_member"+strconv.Itoa(i)), "slow") != 0
	}
	severity := healthy
	if percent >= starvedLoop || hasSlowMember {
		severity = atRisk
	}
	f.add(severity, n, "The event loop of %s is late %d%% of the time. Check its CPU limit and its host's load, then SLOWLOG and its disk.",
		n, percent)
}

func (n *surveyedNode) loopDelayPercent() int64 { return n.number("ember_loop_recent_delay_percent") }

// nearLimit is the percentage of a limit at which status warns.
const nearLimit = 90

func (f *findings) checkNode(n *surveyedNode) {
	switch {
	case n.err != nil && n.failed:
		f.add(degraded, n, "A node has failed: %v.", n.err)
	case n.err != nil:
		f.add(degraded, n, "A node is unreachable from here, but not flagged as failed: %v.", n.err)
	case !n.ready():
		f.add(degraded, n, "%s is not ready: %s.", n, n.whyNotReady())
	case n.failed:
		f.add(degraded, n, "%s answers here, but other nodes cannot reach its bus port.", n)
	}
	f.checkUDP(n)
	f.checkMemory(n)
	if limit := n.number("maxclients"); limit > 0 && 100*n.number("connected_clients") >= limit*nearLimit {
		f.add(atRisk, n, "%s has %d clients, and accepts %d.", n, n.number("connected_clients"), limit)
	}
	if n.ready() && n.field("aof_last_write_status") == "err" {
		f.add(degraded, n, "The disk of %s is nearly full, so it accepts only deletions. Delete keys or enlarge it.", n)
	}
	if n.field("rdb_last_bgsave_status") == "err" {
		f.add(atRisk, n, "The last save of %s failed.", n)
	}
	if dump := n.field("ember_unloaded_dump"); dump != "" {
		f.add(healthy, n, "%s has not loaded the dump %s. Remove the file if you do not need it. "+
			"To replace the keys with its own, run on that host: %s", n, dump, n.field("ember_unloaded_dump_command"))
	}
	if n.number("ember_unclean_takeovers") > 0 {
		f.add(atRisk, n, "%s has taken over without being in sync, so acknowledged writes may be lost.", n)
	}
	switch left := time.Duration(n.number("tls_certificate_expires_in_seconds")) * time.Second; n.field("tls_certificate_status") {
	case "expiring":
		f.add(atRisk, n, "A TLS certificate of %s expires in %s. Renew it.", n, roughly(left))
	case "expired":
		f.add(degraded, n, "A TLS certificate of %s expired %s ago, so new connections fail. Renew it before any node restarts.",
			n, roughly(-left))
	}
	if n.marker != "" {
		f.add(atRisk, n, "%s", describeUnfinishedRestore(n.marker))
	}
	if locked, _ := slots.ParseSet(n.field(lockedSlotsField)); !locked.Empty() && n.primary == "" {
		severity := atRisk
		if locked.Overlaps(n.slots) {
			severity = down
		}
		f.add(severity, n, "%s has locked the slots %s for restore-cluster. If that has stopped, run it again. "+
			"To give it up, send the node: CLUSTER UNLOCKSLOTSRANGE %s", n, brief(locked), strings.Join(rangeArguments(locked), " "))
	}
	if keys := n.number("cluster_orphaned_keys"); keys > 0 && n.primary == "" {
		f.add(atRisk, n, "%s hides %d orphaned keys of the slots %s. Adopt or delete them.", n, keys, n.field("cluster_orphaned_slots"))
	}
}

// checkUDP names a firewall that opens the bus port only for TCP. A meeting may also have failed
// because no node had that address, so that is only a note.
func (f *findings) checkUDP(n *surveyedNode) {
	const advice = "Open the cluster bus port for UDP too, or set cluster-bus-udp no on all nodes."
	switch n.field("cluster_udp_problem") {
	case "blocked":
		f.add(atRisk, n, "%s gets answers from other nodes only over TCP. %s", n, advice)
	case "unanswered":
		f.add(healthy, n, "%s has tried to meet another node, and has never received a datagram, so UDP may be blocked. %s", n, advice)
	}
}

// checkMemory warns of a node near its limit, unless it can evict keys, as a full cache does.
func (f *findings) checkMemory(n *surveyedNode) {
	used, limit := n.number("used_memory"), n.number("maxmemory")
	evicts := n.field("maxmemory_policy") != "noeviction" && n.field("ember_evictable_keys") != "0"
	switch {
	case limit <= 0 || evicts:
	case used > limit && n.primary == "":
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

func (f *findings) checkCluster(c *surveyedCluster) {
	switch state := c.source.field("cluster_placement_state"); {
	case state == "repairing":
		f.add(degraded, nil, "The cluster is still assigning slots or replicas.")
	case state == "degraded" && !slices.ContainsFunc(*f, func(other finding) bool { return other.severity > atRisk }):
		f.add(degraded, nil, "The cluster has fewer shards or in-sync replicas than CLUSTER PLACEMENT asks for.")
	}
	for i := range c.source.number("cluster_placement_warnings") {
		warning := c.source.field("cluster_placement_warning_" + strconv.FormatInt(i, 10))
		if warning == "" {
			break
		}
		f.add(atRisk, nil, "%s.", strings.ToUpper(warning[:1])+strings.TrimSuffix(warning[1:], "."))
	}
	var versions []string
	for _, n := range c.nodes {
		if version := n.field("ember_version"); version != "" && !slices.Contains(versions, version) {
			versions = append(versions, version)
		}
	}
	if slices.Sort(versions); len(versions) > 1 {
		f.add(atRisk, nil, "The nodes run different versions: %s.", strings.Join(versions, ", "))
	}
}

// checkBus notes an unprotected bus. That leaves the verdict as it is, because a firewall may
// protect the port.
func (f *findings) checkBus(c *surveyedCluster) {
	const remedy = "Set cluster-secret-file or tls-cluster on all nodes, unless a firewall protects that port."
	var open []string
	onlyPassword := false
	for _, n := range c.nodes {
		switch n.field("cluster_bus_protection") {
		case "none":
			open = append(open, n.address)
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
	case onlyPassword && len(c.nodes) > 1:
		f.add(healthy, nil, "A new node needs the password, but the members' traffic on the cluster bus is unprotected. %s", remedy)
	}
}
