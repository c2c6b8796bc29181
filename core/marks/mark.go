package marks

// A Mark is a rare path.
type Mark uint8

// The marks. Their rows say what happens where they are hit.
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
	VacancyAwaited

	// Count is the number of marks.
	Count
)

// rows are the marks as reports show them, with what happens where they are hit.
var rows = [Count]struct{ name, meaning string }{
	RebootFromRecord:      {"reboot-from-record", "a node starts from the record of an earlier life"},
	LogFailed:             {"log-failed", "the log fails under a node that runs"},
	ReplyParked:           {"reply-parked", "a reply has to wait"},
	ParkedReplySent:       {"parked-reply-sent", "a reply that had to wait leaves"},
	HeldClientResumed:     {"held-client-resumed", "a client goes on whose commands had to wait"},
	WindowFull:            {"window-full", "so many commands or keys came at once that they do not fit into one window"},
	IncompleteInputKept:   {"incomplete-input-kept", "an incomplete command stays where it is"},
	QueryBufferOverrun:    {"query-buffer-overrun", "a client is closed since it sends more than may wait"},
	UnknownClient:         {"unknown-client", "an event concerns a client that the node has closed"},
	CommandRefused:        {"command-refused", "a command is not admitted"},
	TransactionRedirected: {"transaction-redirected", "EXEC is redirected"},
	TransactionChanged:    {"transaction-changed", "EXEC finds that a watched key has changed"},
	ExpiryBatchFull:       {"expiry-batch-full", "more keys have ended than one round removes"},
	ExpiryEarly:           {"expiry-early", "active expiry wakes up and finds nothing that has ended"},
	DatagramDamaged:       {"datagram-damaged", "a datagram does not open"},
	MessageBeforeBoot:     {"message-before-boot", "a message comes before the boot record is durable"},
	FramePartial:          {"frame-partial", "a message on a stream comes in pieces"},
	StreamClosedMeanwhile: {"stream-closed-meanwhile", "bytes come on a stream that the node has closed"},
	StreamIdle:            {"stream-idle", "a stream is closed since it has been silent"},
	StreamShared:          {"stream-shared", "a stream that the peer has opened carries an answer"},
	ServingLost:           {"serving-lost", "the node stops serving since others have failed"},
	ServingRegained:       {"serving-regained", "the node serves again"},
	Asked:                 {"asked", "a key of a slot that leaves is looked for at the slot's target"},
	ServedAsking:          {"served-asking", "a command behind ASKING is served in a slot that comes"},
	SplitCommand:          {"split-command", "the keys of a command are on both sides of a slot's way"},
	Refuted:               {"refuted", "a node refutes what is said of it"},
	RefutedDeath:          {"refuted-death", "a node learns that it was held dead"},
	SuspicionStarted:      {"suspicion-started", "a member is suspected"},
	SuspicionConfirmed:    {"suspicion-confirmed", "another member suspects the same"},
	SuspicionRefuted:      {"suspicion-refuted", "a suspicion ends well"},
	SuspicionExpired:      {"suspicion-expired", "a suspicion runs out"},
	PauseForgiven:         {"pause-forgiven", "a node that was held up gives its suspects a while"},
	IndirectProbe:         {"indirect-probe", "a ping is not answered and helpers are asked"},
	IndirectAck:           {"indirect-ack", "the answer comes by a helper"},
	NackSent:              {"nack-sent", "a helper says that it has no answer"},
	NackMissed:            {"nack-missed", "a helper says nothing"},
	RelayRefused:          {"relay-refused", "a request to help finds no room"},
	RelayExpired:          {"relay-expired", "nobody waits for the answer to a relayed ping any more"},
	AckUnexpected:         {"ack-unexpected", "an ack answers no probe that is under way"},
	LocalHealthWorst:      {"local-health-worst", "a node trusts itself as little as it can"},
	Contested:             {"contested", "a member that somebody hears from is held dead by another"},
	ContestOvertaken:      {"contest-overtaken", "it has refuted before it was told"},
	ExchangeAfterReturn:   {"exchange-after-return", "a node that was held dead compares its view"},
	GossipToTheDead:       {"gossip-to-the-dead", "one that has just died is told"},
	Reconnect:             {"reconnect", "a member that is held dead is pinged"},
	RumoursDoNotFit:       {"rumours-do-not-fit", "there are more rumours than fit into a datagram"},
	VersionSeen:           {"version-seen", "a member has a newer configuration"},
	ConsensusRefused:      {"consensus-refused", "a message of the consensus group does not fit what a node knows"},
	ProposalUnknown:       {"proposal-unknown", "a change of the configuration is not decided in time"},
	DecidedElsewhere:      {"decided-elsewhere", "a change is decided, and its proposer does not have it yet"},
	ConfigurationPulled:   {"configuration-pulled", "a node asks a peer for a newer configuration"},
	ConfigurationSent:     {"configuration-sent", "a node sends a newer configuration unasked"},
	PullTimedOut:          {"pull-timed-out", "the peer does not answer"},
	VotersReplaced:        {"voters-replaced", "a leader wants others to vote"},
	MeetingRedirected:     {"meeting-redirected", "whom a node is to meet is about to join another"},
	Invited:               {"invited", "a node is asked to join another"},
	JoinBegun:             {"join-begun", "a node begins to join another cluster"},
	Joined:                {"joined", "it is a member"},
	JoinAborted:           {"join-aborted", "it is not, and is what it was"},
	HostBusy:              {"host-busy", "a host is about to join another cluster itself"},
	HostReplaced:          {"host-replaced", "a host cannot have a join decided, and names another"},
	RingBroken:            {"ring-broken", "of nodes that join each other in a ring one stays"},
	VoterForgotten:        {"voter-forgotten", "a voter is to be forgotten"},
	ClusterLeft:           {"cluster-left", "a node leaves a cluster without slots to join another one"},
	BecameSolo:            {"became-solo", "a node is a cluster of its own again"},
	MemberMoved:           {"member-moved", "a member is heard at another address than the configuration has"},
	MemberFound:           {"member-found", "a node is told of a member's address and tries it"},
	MessageMisdirected:    {"message-misdirected", "a message is for the node that was at this address before"},
	IdentityClaimed:       {"identity-claimed", "a node asks whether another one of its identity is left at its old address"},
	IdentityTaken:         {"identity-taken", "there is one"},
	TableGrows:            {"table-grows", "a slot's table takes more homes"},
	TableShrinks:          {"table-shrinks", "a slot's table gives up homes"},
	TableDivides:          {"table-divides", "a table, or a part of one, is too large or too crowded for one array"},
	TableJoins:            {"table-joins", "what a table has divided becomes one array again"},
	SlotEmptied:           {"slot-emptied", "the last key of a slot goes"},
	LogReopened:           {"log-reopened", "the log is open again that has failed under a node that runs"},
	DataLoaded:            {"data-loaded", "a node has its keys back from an earlier life"},
	DataLogFailed:         {"data-log-failed", "the log of the data fails under a node that runs"},
	DataLogReopened:       {"data-log-reopened", "it is open again"},
	DataRewritten:         {"data-rewritten", "it has all keys anew, and lets go of what was before"},
	MigrationBegun:        {"migration-begun", "an attempt to move slots with their keys begins"},
	MigrationFrozen:       {"migration-frozen", "commands on the slots begin to wait"},
	MigrationCommitted:    {"migration-committed", "the slots have another owner"},
	MigrationRestarted:    {"migration-restarted", "an attempt is given up"},
	MigrationResumed:      {"migration-resumed", "the next one does not copy keys again that the target still has"},
	MigrationDiffers:      {"migration-differs", "its target has other keys than its source at the end"},
	VacancyAwaited:        {"vacancy-awaited", "a slot is not marked before its target has lost its void keys for good"},
	MigrationResent:       {"migration-resent", "its target is silent, and is sent the same again"},
	MigrationOverrun:      {"migration-overrun", "its target takes less than is written"},
	CommandStalled:        {"command-stalled", "a command waits for the owner of its slot"},
	KeysMoved:             {"keys-moved", "keys have gone to the target of their slot one by one"},
	KeysInDoubt:           {"keys-in-doubt", "their target does not answer in time"},
	KeysDisowned:          {"keys-disowned", "a source that has started again has had copies of its keys deleted"},
	KeysReturned:          {"keys-returned", "the keys of a slot have come back to its source"},
	AssignmentRevoked:     {"assignment-revoked", "a source that has started again voids what it had proposed before, so that keys may come back"},
	KeyElsewhere:          {"key-elsewhere", "a client looks for a key at the target of its slot, and the source has it"},
	OfficeAwaited:         {"office-awaited", "a client waits while its node is about to become the primary"},
	StartAwaited:          {"start-awaited", "a client waits behind a start until the configuration knows of that"},
	OrphanRelieved:        {"orphan-relieved", "a replica wants to go to a primary that has lost all its own"},
	LeaseLapsed:           {"lease-lapsed", "a primary has had no lease for the node timeout, and refuses its clients"},
}

// TableResizesInSteps has the name that TableDivides had when a large table was not divided yet.
//
// Deprecated: use TableDivides.
const TableResizesInSteps = TableDivides

func (m Mark) String() string { return rows[m].name }

// Meaning says what happens where the mark is hit.
func (m Mark) Meaning() string { return rows[m].meaning }
