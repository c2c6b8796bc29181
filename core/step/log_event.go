package step

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ember-cluster/ember/core/wire"
)

// LogEvent is one line of the operator's log.
type LogEvent struct {
	// Event is what happened.
	Event LogEventKind
	// Node is the other member concerned, or zero if there is none.
	Node wire.NodeID
	// Details holds further fields, in display order.
	Details []LogField
	// LeftOut counts the events of the same kind that the rate limit has dropped since the previous
	// one.
	LeftOut int
}

// LogField is a named detail of a LogEvent. Name is a lower-case word. Value may be untrusted text;
// see AppendQuoted.
type LogField struct{ Name, Value string }

// LogLevel is the severity of a LogEvent, with the same levels as Redis.
type LogLevel uint8

const (
	LogDebug LogLevel = iota
	LogVerbose
	LogNotice
	LogWarning
)

var logLevelNames = [...]string{"debug", "verbose", "notice", "warning"}

// String returns the level's name in the loglevel setting.
func (l LogLevel) String() string { return logLevelNames[l] }

// LogEventKind identifies what a LogEvent reports.
type LogEventKind uint8

const (
	// Events about other members.
	MemberSuspected LogEventKind = iota + 1
	MemberAnswers
	MemberFailed
	MemberStopped
	MemberBack
	MemberJoined
	MemberForgotten
	MemberMoved
	// Events about this node and its view of the cluster.
	ClusterJoined
	ClusterLeft
	ClusterUp
	ClusterDown
	LeaderChanged
	LeaderMissing
	MeetFailed
	IdentityCopied
	// Events about the disk.
	DiskSlow
	DiskCaughtUp
	DiskFailed
	DiskBack
	// Events about the data log.
	DataSlow
	DataHeld
	DataCaughtUp
	DataFailed
	DataBack
	DataOutdated
	// Events about clients.
	HTTPRefused
	// Messages from scripts, by level.
	ScriptDebug
	ScriptVerbose
	ScriptNotice
	ScriptWarning
	// Events caused by operators.
	TakenOver
	// Events of cluster-init.
	ClusterFounded
	ClusterInitWaits
	AddressConflict
	// Events about the format level and slot labels.
	OldFormat
	UpgradeWaits
	UpgradeComplete
	SlotsNeedOperator
	// Events about replication.
	Promoted
	Demoted
	HandingOver
	HandoverFailed
	ShutdownTimedOut
	Following
	InSyncJoined
	InSyncLeft
	PartialSync
	FullSyncBegun
	FullSyncReplaces
	FullSyncSent
	FullSyncAbandoned
	FullSyncLoading
	FullSyncLoaded
	// Events about placement and self-repair.
	PlacementWarning
	PlacementCleared
	RepairCommitted
	RepairRefused
	// Events about loaded keys.
	StaleKeysDeleted
	// Events about deleting all keys.
	KeysSaving
	KeysDropped
	// Events about joining a cluster.
	JoinWaits
	// Events about the free space of the disk.
	DiskReserveReached
	DiskReserveLeft
	DiskReserveMissing

	// Events about limits.
	QueryBufferExceeded
	DataExceedMemory

	// SyncHangs is logged by a primary that stands aside.
	SyncHangs
	// ChangeUncommitted is logged by a primary that stands aside for lack of the voters.
	ChangeUncommitted
	// Events about a sync of the data log that takes too long.
	SyncOverdue
	SyncReturned

	// Events about the data that a replica had before a full sync.
	OldCopyDropped
	OldCopyNeeded
	FullSyncRequested

	// Events about shared settings.
	SharedOverrides
	SharedRefused

	// SnapshotAborted is logged when a backup or a save takes too much memory.
	SnapshotAborted
	// MemberGivenUp is logged when longest-log-timeout ends the wait for a member.
	MemberGivenUp
	// DumpSkipped is logged when a dump would take the disk space that the data log needs.
	DumpSkipped
	// DatagramsBlocked is logged when members answer pings only over streams.
	DatagramsBlocked
	// WritesSlowed and WritesNoLongerSlowed enclose the time in which a primary slows its writes for a replica.
	WritesSlowed
	WritesNoLongerSlowed
	// TooFewInSync is logged when a primary begins to refuse writes for lack of replicas.
	TooFewInSync
	logEventKinds
)

// logMessages holds each kind's level and message. The messages for the cluster state are Redis's.
var logMessages = [logEventKinds]struct {
	level LogLevel
	text  string
}{
	MemberSuspected: {LogNotice, "a node does not answer and is suspected"},
	MemberAnswers:   {LogNotice, "a suspected node answers"},
	MemberFailed:    {LogWarning, "a node has failed"},
	MemberStopped:   {LogNotice, "a node has been stopped"},
	MemberBack:      {LogNotice, "a node is back"},
	MemberJoined:    {LogNotice, "a node has joined the cluster"},
	MemberForgotten: {LogNotice, "a node was forgotten and is no longer a member"},
	MemberMoved:     {LogNotice, "a node has moved to another address"},
	ClusterJoined:   {LogNotice, "this node has joined a cluster"},
	ClusterLeft:     {LogNotice, "this node is no longer a member of its cluster and is now alone"},
	ClusterUp:       {LogNotice, "Cluster state changed: ok"},
	ClusterDown:     {LogWarning, "Cluster state changed: fail"},
	LeaderChanged:   {LogNotice, "the configuration's raft group has a new leader"},
	LeaderMissing:   {LogWarning, "no node leads the raft group: the configuration cannot change until a majority of the voters is connected"},
	MeetFailed:      {LogWarning, "meeting another node has failed"},
	IdentityCopied:  {LogWarning, "another node has this node's identity: was its directory copied?"},
	DiskSlow:        {LogWarning, "the disk is slow: earlier writes are not durable yet"},
	DiskCaughtUp:    {LogNotice, "the disk has caught up"},
	DiskFailed:      {LogWarning, "the disk has failed: commands that need it are refused, others are served"},
	DiskBack:        {LogNotice, "the disk works again"},
	DataSlow:        {LogWarning, "the disk is slow: writes are queueing in memory, and clients that write will have to wait if this continues"},
	DataHeld:        {LogWarning, "clients that write wait for the disk"},
	DataCaughtUp:    {LogNotice, "the disk has caught up with the queued writes"},
	DataFailed:      {LogWarning, "the data log has failed: writes are refused, reads are served"},
	DataBack:        {LogNotice, "the data log works again"},
	DataOutdated:    {LogWarning, "SHUTDOWN is refused: appendonly has been turned on, and not all keys are written yet"},
	TooFewInSync: {LogWarning, "this primary refuses writes, because fewer members are in sync than min-in-sync or min-replicas-to-write " +
		"asks for: start or add a replica. If the others are gone for good, CLUSTER FORGET them, or lower that setting"},
	DumpSkipped: {LogWarning, "not saving a dump, because the data log needs the free disk space"},
	HTTPRefused: {LogWarning, "Possible SECURITY ATTACK detected: a client sent HTTP, as a browser does when a web page makes it send " +
		"commands. The connection was closed and no command was executed"},
	TakenOver:     {LogWarning, "this node has taken over without being in sync: acknowledged writes may be lost"},
	ScriptDebug:   {LogDebug, scriptMessage},
	ScriptVerbose: {LogVerbose, scriptMessage},
	ScriptNotice:  {LogNotice, scriptMessage},
	ScriptWarning: {LogWarning, scriptMessage},

	ClusterFounded:   {LogNotice, "this node begins a cluster: it serves all slots, until others join and take some"},
	ClusterInitWaits: {LogWarning, "this node cannot begin a cluster yet"},
	JoinWaits:        {LogWarning, "this node cannot join a cluster yet"},
	AddressConflict:  {LogWarning, "this node serves no keys, because another cluster has a member at its address"},

	PlacementWarning: {LogWarning, "the cluster's placement needs attention"},
	PlacementCleared: {LogNotice, "the cluster's placement has no warnings left"},
	RepairCommitted:  {LogNotice, "self-repair has changed the configuration"},
	RepairRefused:    {LogWarning, "self-repair leaves a node as it is for now"},

	OldFormat:       {LogWarning, "the node serves no keys until the format level has risen"},
	UpgradeWaits:    {LogNotice, "the cluster keeps the formats of the earlier release"},
	UpgradeComplete: {LogNotice, "the format level has risen: earlier releases can no longer open this directory"},
	SlotsNeedOperator: {LogWarning, "the recovered configuration disagrees with this shard's keys: assign each slot to the shard that has it " +
		"as an orphan, or delete the orphan with CLUSTER FLUSHSLOT"},
	StaleKeysDeleted: {LogWarning, "this primary deletes keys of slots that have left its shard since it got them: if they are from " +
		"a dump that you want, load that file into a new node"},
	KeysSaving:  {LogWarning, "this node must delete its keys, which may be the last copy, and saves them first"},
	KeysDropped: {LogNotice, "this node deletes its keys"},

	Promoted:          {LogNotice, "this node is promoted to primary"},
	Demoted:           {LogNotice, "this node is demoted to replica"},
	HandingOver:       {LogNotice, "this primary pauses writes and hands over to a replica"},
	HandoverFailed:    {LogWarning, "the handover has failed, and this node remains the primary"},
	ShutdownTimedOut:  {LogWarning, "shutdown-timeout has passed: this node stops without having handed over"},
	Following:         {LogNotice, "this node replicates a primary"},
	InSyncJoined:      {LogNotice, "a node has joined the in-sync set"},
	InSyncLeft:        {LogWarning, "a node has left the in-sync set"},
	PartialSync:       {LogNotice, "a replica continues from the backlog"},
	FullSyncBegun:     {LogNotice, "a full sync to a replica begins"},
	FullSyncReplaces:  {LogNotice, "a full sync to a replica begins, and replaces its data"},
	FullSyncSent:      {LogNotice, "a full sync to a replica is complete"},
	FullSyncAbandoned: {LogWarning, "a full sync to a replica is abandoned"},
	FullSyncLoading:   {LogNotice, "a full sync from the primary begins"},
	FullSyncLoaded:    {LogNotice, "a full sync from the primary is complete"},
	OldCopyDropped:    {LogWarning, "the disk cannot hold two copies: this replica has no complete one until its full sync ends"},
	FullSyncRequested: {LogWarning, "the disk has no room to rewrite the data log: this replica asks for a full sync, which replaces it"},
	OldCopyNeeded:     {LogWarning, "the full sync cannot finish: this node restarts, to load the keys that it had before"},

	SharedOverrides: {LogWarning, "a value that a client has set for all members overrides this node's own flags and files: " +
		"CLUSTER SHARED DROP ends that"},
	SharedRefused: {LogWarning, "this node cannot apply a value that a client has set for all members"},

	DiskReserveReached: {LogWarning,
		"the disk is nearly full: only deletions are accepted, until keys are deleted or the disk is enlarged"},
	QueryBufferExceeded: {LogWarning, "closing a client whose input has reached client-query-buffer-limit, or the limit for all clients, " +
		"or does not fit in the container"},
	DataExceedMemory: {LogWarning, "the data of this node exceed maxmemory: as a primary, it evicts keys or refuses writes"},

	MemberGivenUp: {LogWarning, "a member has not returned within longest-log-timeout, and the shard takes the longest log " +
		"of the others: acknowledged writes may be lost"},
	SnapshotAborted: {LogWarning, "a backup or a save is aborted, because its old values would exceed the container's memory: " +
		"its reader is too slow, or the writes could not wait"},

	SyncHangs: {LogWarning, "the disk hangs: this primary pauses writes and falls silent, so that a replica takes over"},
	ChangeUncommitted: {LogWarning,
		"the voters do not commit a change of the in-sync set: this primary falls silent, so that a replica takes over"},
	SyncOverdue:  {LogWarning, "the disk is slow: this node acknowledges no write until it has synced the earlier ones"},
	SyncReturned: {LogNotice, "the disk has synced the overdue writes"},

	DiskReserveLeft: {LogNotice, "the disk has room again"},
	DiskReserveMissing: {LogWarning,
		"the disk has no room for aof-disk-reserve: enlarge it or delete keys now, because a full disk refuses deletions too"},

	WritesSlowed:         {LogWarning, "this primary slows its writes, so that its only replica can catch up"},
	WritesNoLongerSlowed: {LogNotice, "writes run at full speed again"},

	DatagramsBlocked: {LogWarning, "other nodes answer only over TCP: open the cluster bus port for UDP, or turn cluster-bus-udp off"},
}

const scriptMessage = "a script says"

// Level returns the kind's severity.
func (e LogEventKind) Level() LogLevel { return logMessages[e].level }

// String returns the kind's message, which contains no line break.
func (e LogEventKind) String() string { return logMessages[e].text }

// All returns Details together with fields for Node and LeftOut, if those are set.
func (n *LogEvent) All() []LogField {
	all := make([]LogField, 0, len(n.Details)+2)
	if !n.Node.IsZero() {
		all = append(all, LogField{"node", n.Node.String()})
	}
	all = append(all, n.Details...)
	if n.LeftOut > 0 {
		all = append(all, LogField{"left_out", strconv.Itoa(n.LeftOut)})
	}
	return all
}

// String formats the event as its message followed by name=value fields, without a newline.
func (n *LogEvent) String() string {
	line := []byte(n.Event.String())
	for _, detail := range n.All() {
		line = append(append(append(line, ' '), detail.Name...), '=')
		line = AppendQuoted(line, detail.Value)
	}
	return string(line)
}

// AppendQuoted appends untrusted text as a single word of a log line. Unless the text is a plain
// word, it is quoted and escaped.
func AppendQuoted(dst []byte, text string) []byte {
	needsQuotes := func(r rune) bool {
		separates := r == ' ' || r == '"' || r == '='
		return separates || r == utf8.RuneError || !unicode.IsPrint(r)
	}
	if text != "" && !strings.ContainsFunc(text, needsQuotes) {
		return append(dst, text...)
	}
	return strconv.AppendQuote(dst, text)
}
