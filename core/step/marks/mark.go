package marks

// A Mark identifies a rare code path.
type Mark uint8

// The marks. Meaning describes each one.
const (
	RebootFromRecord Mark = iota
	LogFailed
	ReplyParked
	ParkedReplySent
	HeldClientResumed
	WindowFull
	IncompleteInputKept
	QueryBufferOverrun
	UnknownClient
	CommandRefused
	TransactionRedirected
	TransactionChanged
	ExpiryBatchFull
	ExpiryEarly
	DatagramDamaged
	MessageBeforeBoot
	FramePartial
	StreamClosedMeanwhile
	StreamIdle
	StreamShared
	ServingLost
	ServingRegained
	Asked
	ServedAsking
	SplitCommand

	Refuted
	RefutedDeath
	SuspicionStarted
	SuspicionConfirmed
	SuspicionRefuted
	SuspicionExpired
	PauseForgiven
	IndirectProbe
	IndirectAck
	NackSent
	NackMissed
	RelayRefused
	RelayExpired
	AckUnexpected
	LocalHealthWorst
	Contested
	ContestOvertaken
	ExchangeAfterReturn
	GossipToTheDead
	Reconnect
	RumoursDoNotFit
	VersionSeen

	ConsensusRefused
	ProposalUnknown
	DecidedElsewhere
	ConfigurationPulled
	ConfigurationSent
	PullTimedOut
	VotersReplaced
	MeetingRedirected
	Invited
	JoinBegun
	Joined
	JoinAborted
	HostBusy
	HostReplaced
	RingBroken
	VoterForgotten
	ClusterLeft
	BecameSolo
	MemberMoved
	MemberFound
	MessageMisdirected
	IdentityClaimed
	IdentityTaken

	TableGrows
	TableShrinks
	TableDivides
	TableJoins
	SlotEmptied
	LogReopened

	DataLoaded
	DataLogFailed
	DataLogReopened
	DataRewritten
	MigrationBegun
	MigrationFrozen
	MigrationCommitted
	MigrationRestarted
	MigrationResent
	MigrationOverrun
	CommandStalled
	KeysMoved
	KeysInDoubt
	KeysDisowned
	KeysReturned
	AssignmentRevoked
	KeyElsewhere
	OfficeAwaited
	StartAwaited
	OrphanRelieved
	LeaseLapsed
	MigrationResumed
	MigrationDiffers

	TakeoverProposed
	TakeoverFailed
	Promoted
	Demoted
	EpochRenewed
	HistoryBegun
	TailTruncated
	EntriesResent
	ReplicaRestarted
	FullSyncBegun
	FullSyncErased
	FullSyncLoaded
	FullSyncAbandoned
	InSyncJoinProposed
	InSyncRemovalProposed
	InSyncChanged
	QuorumChecked
	LeaseLost
	HandoverBegun
	HandoverYielded
	ReplicaLeaves
	FailoverForced
	FailedDiskResigned
	StallTimedOut
	StopHandedOver
	LeadershipPassed
	RestartYielded
	LongestLogChosen

	CopiedInParts
	CopiedListChanged
	KeyCopiedAgain
	KeysArrived
	EntriesBatched
	NoticeDelayed
	KeyPublished
	StagedKeyDropped
	ReplicaOnProbation
	PrimaryStandsAside
	StringAttached
	CatchUpBegun
	CatchUpThrottled
	CatchUpEnded
	CatchUpFailed
	PrimaryLacksVoters
	VotePassed
	RewriteResumed
	WritesAwaitRewrite
	OldCopyKept
	OldCopyDropped
	OldCopyNeeded
	OldCopyLoaded
	WritesAwaitSnapshot
	WritesAwaitFullSync

	// Count is the number of marks.
	Count
)

// rows holds each mark's name in reports, and its meaning.
var rows = [Count]struct{ name, meaning string }{
	RebootFromRecord:      {"reboot-from-record", "a node restarts from an earlier boot's log"},
	LogFailed:             {"log-failed", "the node log fails while the node runs"},
	ReplyParked:           {"reply-parked", "a reply is parked until it may be sent"},
	ParkedReplySent:       {"parked-reply-sent", "a parked reply is sent"},
	HeldClientResumed:     {"held-client-resumed", "a paused client resumes"},
	WindowFull:            {"window-full", "a batch has too many commands or keys for one prefetch window"},
	IncompleteInputKept:   {"incomplete-input-kept", "an incomplete command stays in the input buffer"},
	QueryBufferOverrun:    {"query-buffer-overrun", "a client is closed for exceeding the query buffer limit"},
	UnknownClient:         {"unknown-client", "an event concerns a client that the node has closed"},
	CommandRefused:        {"command-refused", "a command is not admitted"},
	TransactionRedirected: {"transaction-redirected", "EXEC is redirected"},
	TransactionChanged:    {"transaction-changed", "EXEC finds that a watched key has changed"},
	ExpiryBatchFull:       {"expiry-batch-full", "more keys have expired than one expiry cycle removes"},
	ExpiryEarly:           {"expiry-early", "active expiry wakes up and finds no expired key"},
	DatagramDamaged:       {"datagram-damaged", "a datagram cannot be decoded"},
	MessageBeforeBoot:     {"message-before-boot", "a message arrives before the boot record is durable"},
	FramePartial:          {"frame-partial", "a message on a stream arrives in pieces"},
	StreamClosedMeanwhile: {"stream-closed-meanwhile", "data arrives on a stream that the node has closed"},
	StreamIdle:            {"stream-idle", "an idle stream is closed"},
	StreamShared:          {"stream-shared", "a response is sent on a stream that the peer opened"},
	ServingLost:           {"serving-lost", "the node stops serving because other nodes have failed"},
	ServingRegained:       {"serving-regained", "the node serves again"},
	Asked:                 {"asked", "a client is redirected to a migrating slot's target with ASK"},
	ServedAsking:          {"served-asking", "a command after ASKING is served in an importing slot"},
	SplitCommand:          {"split-command", "a command's keys are split between a migration's source and target"},
	Refuted:               {"refuted", "a node refutes a rumour about itself"},
	RefutedDeath:          {"refuted-death", "a node learns that it was declared dead"},
	SuspicionStarted:      {"suspicion-started", "a member is suspected"},
	SuspicionConfirmed:    {"suspicion-confirmed", "another member confirms a suspicion"},
	SuspicionRefuted:      {"suspicion-refuted", "a suspected member refutes the suspicion"},
	SuspicionExpired:      {"suspicion-expired", "a suspicion times out"},
	PauseForgiven:         {"pause-forgiven", "a node that was paused extends its suspicions' timeouts"},
	IndirectProbe:         {"indirect-probe", "a ping times out and other members are asked to relay it"},
	IndirectAck:           {"indirect-ack", "an ack arrives through a relay"},
	NackSent:              {"nack-sent", "a relay reports that it received no ack"},
	NackMissed:            {"nack-missed", "a relay does not respond"},
	RelayRefused:          {"relay-refused", "a relay request is dropped because too many are pending"},
	RelayExpired:          {"relay-expired", "a relayed ping expires"},
	AckUnexpected:         {"ack-unexpected", "an ack matches no pending probe"},
	LocalHealthWorst:      {"local-health-worst", "a node's local health score reaches its worst value"},
	Contested:             {"contested", "a member that this node hears from is declared dead by another"},
	ContestOvertaken:      {"contest-overtaken", "such a member refutes before it is notified"},
	ExchangeAfterReturn:   {"exchange-after-return", "a node that was declared dead exchanges its view with a peer"},
	GossipToTheDead:       {"gossip-to-the-dead", "gossip is sent to a member recently declared dead"},
	Reconnect:             {"reconnect", "a member that was declared dead is pinged"},
	RumoursDoNotFit:       {"rumours-do-not-fit", "there are more rumours than fit into a datagram"},
	VersionSeen:           {"version-seen", "a member has a newer configuration"},
	ConsensusRefused:      {"consensus-refused", "a raft message contradicts the node's state"},
	ProposalUnknown:       {"proposal-unknown", "a configuration change is not committed in time"},
	DecidedElsewhere:      {"decided-elsewhere", "a change is committed before its proposer has applied it"},
	ConfigurationPulled:   {"configuration-pulled", "a node asks a peer for a newer configuration"},
	ConfigurationSent:     {"configuration-sent", "a node pushes a newer configuration to a peer"},
	PullTimedOut:          {"pull-timed-out", "a request for a newer configuration times out"},
	VotersReplaced:        {"voters-replaced", "a leader proposes a different set of voters"},
	MeetingRedirected:     {"meeting-redirected", "the node being met is about to join another cluster"},
	Invited:               {"invited", "a node is invited to join another cluster"},
	JoinBegun:             {"join-begun", "a node begins to join another cluster"},
	Joined:                {"joined", "a node completes a join"},
	JoinAborted:           {"join-aborted", "a join is aborted and the node keeps its old cluster"},
	HostBusy:              {"host-busy", "the node being joined is itself about to join another cluster"},
	HostReplaced:          {"host-replaced", "a join continues through another member, because the first cannot commit it"},
	RingBroken:            {"ring-broken", "nodes join each other in a cycle, and one of them stays"},
	VoterForgotten:        {"voter-forgotten", "a voter is about to be forgotten"},
	ClusterLeft:           {"cluster-left", "a node leaves a cluster without slots to join another one"},
	BecameSolo:            {"became-solo", "a node becomes a single-node cluster again"},
	MemberMoved:           {"member-moved", "a member is heard at an address other than the configured one"},
	MemberFound:           {"member-found", "a node learns a member's address from a peer and tries it"},
	MessageMisdirected:    {"message-misdirected", "a message is meant for the previous node at this address"},
	IdentityClaimed:       {"identity-claimed", "a node checks its old address for another node with its ID"},
	IdentityTaken:         {"identity-taken", "another node has this node's ID"},
	TableGrows:            {"table-grows", "a segment of a slot's table grows"},
	TableShrinks:          {"table-shrinks", "a segment of a slot's table shrinks"},
	TableDivides:          {"table-divides", "a segment splits because its keys are too many or too clustered"},
	TableJoins:            {"table-joins", "split segments merge again"},
	SlotEmptied:           {"slot-emptied", "a slot loses its last key"},
	LogReopened:           {"log-reopened", "the node log is reopened after a failure"},
	DataLoaded:            {"data-loaded", "a node loads its keys after a restart"},
	DataLogFailed:         {"data-log-failed", "the data log fails while the node runs"},
	DataLogReopened:       {"data-log-reopened", "the data log is reopened after a failure"},
	DataRewritten:         {"data-rewritten", "a rewrite of the data log completes and releases the old records"},
	RewriteResumed:        {"rewrite-resumed", "a restarted node continues an unfinished rewrite"},
	WritesAwaitRewrite:    {"writes-await-rewrite", "writes wait until a rewrite has caught up or freed space"},
	MigrationBegun:        {"migration-begun", "an attempt at an atomic migration begins"},
	MigrationFrozen:       {"migration-frozen", "a migration blocks commands on its slots"},
	MigrationCommitted:    {"migration-committed", "a migration's change of owner is committed"},
	MigrationRestarted:    {"migration-restarted", "a migration attempt is abandoned"},
	MigrationResumed:      {"migration-resumed", "a new attempt skips keys that the target still has"},
	MigrationDiffers:      {"migration-differs", "the digests of source and target differ at the end of a migration"},
	MigrationResent:       {"migration-resent", "the source resends data that the target has not received"},
	MigrationOverrun:      {"migration-overrun", "a migration's target cannot keep up with the writes"},
	CommandStalled:        {"command-stalled", "a command is blocked until its slot's owner is known"},
	KeysMoved:             {"keys-moved", "MIGRATE has moved keys to their slot's target"},
	KeysInDoubt:           {"keys-in-doubt", "the target of a MIGRATE does not respond in time"},
	KeysDisowned:          {"keys-disowned", "a restarted source has made the target delete copies of its keys"},
	KeysReturned:          {"keys-returned", "a slot's keys have returned to the source"},
	AssignmentRevoked:     {"assignment-revoked", "a restarted source fences its earlier proposals, so that keys may return"},
	KeyElsewhere:          {"key-elsewhere", "a client asks a migration's target for a key that the source still has"},
	OfficeAwaited:         {"office-awaited", "a client waits while its node is being promoted to primary"},
	StartAwaited:          {"start-awaited", "a client waits after a restart until the new boot is committed"},
	OrphanRelieved:        {"orphan-relieved", "a replica proposes to migrate to a primary that has no replicas left"},
	LeaseLapsed:           {"lease-lapsed", "a primary has had no lease for the node timeout and refuses its clients"},
	TakeoverProposed:      {"takeover-proposed", "an in-sync replica proposes itself as the primary"},
	TakeoverFailed:        {"takeover-failed", "such a proposal is rejected or its outcome is unknown"},
	Promoted:              {"promoted", "a replica becomes its shard's primary"},
	Demoted:               {"demoted", "a primary learns that another member has taken over"},
	EpochRenewed:          {"epoch-renewed", "a restarted primary obtains a new epoch"},
	HistoryBegun:          {"history-begun", "a primary begins a new history, so every replica needs a full sync"},
	TailTruncated:         {"tail-truncated", "a replica truncates entries that its primary lacks"},
	EntriesResent:         {"entries-resent", "a primary resends entries that were lost or refused"},
	ReplicaRestarted:      {"replica-restarted", "a primary forgets the progress of a replica that has restarted"},
	CatchUpBegun:          {"catch-up-begun", "a primary sends a replica entries from its data log"},
	CatchUpThrottled:      {"catch-up-throttled", "a catch-up waits until the replica has synced earlier entries"},
	CatchUpEnded:          {"catch-up-ended", "a replica has caught up from the data log, and continues from the backlog"},
	CatchUpFailed:         {"catch-up-failed", "the data log lacks entries that a replica needs, so it gets a full sync"},
	OldCopyKept:           {"old-copy-kept", "a replica keeps its data on disk during a full sync"},
	OldCopyDropped:        {"old-copy-dropped", "a replica releases its old data during a full sync, because its disk cannot hold both"},
	OldCopyNeeded:         {"old-copy-needed", "a replica restarts, because the primary of its full sync may be gone"},
	OldCopyLoaded:         {"old-copy-loaded", "a node loads the data that it had before an unfinished full sync"},
	FullSyncBegun:         {"full-sync-begun", "a primary begins a full sync"},
	FullSyncErased:        {"full-sync-erased", "a replica erases its data for a full sync"},
	FullSyncLoaded:        {"full-sync-loaded", "a replica loads the last page of a full sync"},
	FullSyncAbandoned:     {"full-sync-abandoned", "a primary abandons a full sync because the replica is silent or too slow"},
	InSyncJoinProposed:    {"in-sync-join-proposed", "a primary proposes to add a replica to the in-sync set"},
	InSyncRemovalProposed: {"in-sync-removal-proposed", "a primary proposes to remove a replica from the in-sync set"},
	InSyncChanged:         {"in-sync-changed", "a primary applies a new revision of its in-sync set"},
	QuorumChecked:         {"quorum-checked", "a primary that hears no replica tests whether it still reaches the voters"},
	LeaseLost:             {"lease-lost", "a serving primary has no lease at a beat"},
	HandoverBegun:         {"handover-begun", "a primary pauses writes for a handover"},
	HandoverYielded:       {"handover-yielded", "a primary gives up its lease and tells its successor to take over"},
	ReplicaLeaves:         {"replica-leaves", "a primary hears that a replica is shutting down or cannot store entries"},
	FailoverForced:        {"failover-forced", "CLUSTER FAILOVER FORCE makes a replica propose itself without its primary"},
	FailedDiskResigned:    {"failed-disk-resigned", "a primary whose data log has failed hands over"},
	StallTimedOut:         {"stall-timed-out", "replies have waited for a failed data log for the node timeout"},
	StopHandedOver:        {"stop-handed-over", "a primary that is shutting down has handed over and redirects its clients"},
	LeadershipPassed:      {"leadership-passed", "a raft leader that is shutting down transfers its leadership"},
	RestartYielded:        {"restart-yielded", "an in-sync replica hears that its restarted primary may have lost entries"},
	LongestLogChosen:      {"longest-log-chosen", "no member is known to be intact, so the one with the longest log is proposed"},
	CopiedInParts:         {"copied-in-parts", "a value is too large for one page of a full sync, migration or rewrite"},
	KeyPublished:          {"key-published", "the target of a migration publishes a large key that it has staged"},
	StagedKeyDropped:      {"staged-key-dropped", "a primary deletes a staged value that no migration needs any more"},
	CopiedListChanged:     {"copied-list-changed", "a list changes while it is copied in parts"},
	KeyCopiedAgain:        {"key-copied-again", "RENAME or COPY gives a key that was already copied a value that was not"},
	KeysArrived:           {"keys-arrived", "migrating or returning keys have arrived, and their sender does not know it yet"},
	EntriesBatched:        {"entries-batched", "entries wait until a nearby replica has acknowledged the previous ones"},
	NoticeDelayed:         {"notice-delayed", "a commit notice waits for the next entry"},
	ReplicaOnProbation:    {"replica-on-probation", "a replica stalls again soon after a stall, so it rejoins the in-sync set later"},
	PrimaryLacksVoters:    {"primary-lacks-voters", "a primary that cannot commit a change of the in-sync set falls silent"},
	VotePassed:            {"vote-passed", "a node that shuts down proposes voters without itself"},
	PrimaryStandsAside:    {"primary-stands-aside", "a primary whose sync hangs falls silent, so that a replica takes over"},
	WritesAwaitSnapshot:   {"writes-await-snapshot", "a write waits for a save or a backup that has fallen behind"},
	WritesAwaitFullSync:   {"writes-await-full-sync", "a primary slows its writes for a full sync that has fallen behind"},
	StringAttached:        {"string-attached", "a reply has a long string that is not copied"},
}

func (m Mark) String() string { return rows[m].name }

// Meaning describes the situation in which the mark is hit.
func (m Mark) Meaning() string { return rows[m].meaning }
