package spec

// A Condition is a state in which a promise does not hold. A check observes it and names it in its
// Case, and the table of excuses decides whether it excuses that check. The zero value is none.
type Condition uint8

// The table below describes the conditions.
const (
	FailedNodeLog Condition = iota + 1
	NoExpiryFloor
	UnpinnedKeys
	UnsyncedKeys
	OlderCopy
	SoleMemberLost
	PartlyHealed
	Recovered
	LogGap
	SlowDisk
	EarlierCopy
	Throttled
	HandsOver
	ScriptRuns
	NoLease
	AwaitsCommit
	SmallTrackingTable
	NoAddress

	// These let a shard refuse writes.

	LostVotes
	NoMember
	NoMajority
	BelowMinInSync
	Scattered
	ManualFailover
	MayBeShort
	MayBeACopy
	Migrating
	Uncovered
	OutOfMemory

	// These keep a drill or an exercise from being tried, or from ending. They excuse no outcome.

	Unsuitable
	Unsettled
	FailedOver
	OutOfTime
	conditionCount
)

// conditions has the name of each condition, and the text of docs/guarantees.md that allows it.
// Where that is missing, Ember falls short of the page or the page is silent, and docs/simulator.md
// lists the condition.
var conditions = [conditionCount]struct{ name, line string }{
	FailedNodeLog:  {name: "the node log has failed"},
	NoExpiryFloor:  {"format level 2", "| 3 | An expired key can return"},
	UnpinnedKeys:   {"a key migrates below format level 4", "can expire at one end and be served at the other"},
	UnsyncedKeys:   {"keys arrive below format level 4", unsyncedLine},
	OlderCopy:      {"an older directory was restored", restoreLine},
	SoleMemberLost: {"the only in-sync member lost writes", survivorLine},
	PartlyHealed:   {"a node or its disk is lost for good", memberLine},
	Recovered:      {"embernode recover", "| [`embernode recover`]"},

	LogGap:             {name: "the data log was off or has had a gap"},
	SlowDisk:           {name: "the disk is slow"},
	EarlierCopy:        {name: "a target has keys of an earlier copy"},
	Throttled:          {name: "a migration is throttled"},
	HandsOver:          {name: "an expired key is about to migrate"},
	ScriptRuns:         {name: "a script is suspended"},
	NoLease:            {name: "the primary has no lease"},
	AwaitsCommit:       {name: "a reply may be waiting for the disk or the replicas"},
	SmallTrackingTable: {name: "tracking-table-max-keys"},
	NoAddress:          {name: "a forgotten node knows no member's address"},

	LostVotes:      {"a disk lost synced records", fsyncLine},
	NoMember:       {"no in-sync member can take over", memberLine},
	NoMajority:     {"too few voters are connected", majorityLine},
	BelowMinInSync: {"min-in-sync", "unless `min-in-sync` forbids it"},
	Scattered:      {"the connected nodes have all moved", majorityLine},
	ManualFailover: {name: "automatic failover is off"},
	MayBeShort:     {name: "a restarted member may have lost its tail"},
	MayBeACopy:     {name: "a restarted primary may be an older copy"},
	Migrating:      {name: "the shard has no slot that stays"},
	Uncovered:      {name: "cluster-require-full-coverage"},
	OutOfMemory:    {name: "maxmemory"},

	Unsuitable: {name: "it does not apply to the cluster"},
	Unsettled:  {name: "the cluster is not at rest"},
	FailedOver: {name: "a failover ended it"},
	OutOfTime:  {name: "the run had no time left"},
}

// Texts of docs/guarantees.md on which several rows rest.
const (
	unsyncedLine = "| 4 | A failover and a power loss can take migrated keys"
	restoreLine  = "| starting a directory's [backup or copy]"
	survivorLine = "Nothing is lost while one in-sync member survives."
	memberLine   = "A shard without a reachable in-sync member is down."
	majorityLine = "Failover, migration and membership changes need a majority of the voters."
	fsyncLine    = "disks do the fsyncs that they acknowledge"
)

// If returns the condition if it holds, and otherwise none.
func (c Condition) If(holds bool) Condition {
	if holds {
		return c
	}
	return 0
}

// String returns the condition's name, or "" for none.
func (c Condition) String() string { return conditions[c].name }
