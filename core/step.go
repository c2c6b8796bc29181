package core

import "github.com/ember-cluster/ember/core/step"

// Types that a driver and a node share. Package step documents them.
type (
	Clock        = step.Clock
	Call         = step.Call
	CallFailure  = step.CallFailure
	ClientID     = step.ClientID
	StreamID     = step.StreamID
	LogID        = step.LogID
	EffectKind   = step.EffectKind
	Effect       = step.Effect
	LogEvent     = step.LogEvent
	LogField     = step.LogField
	LogLevel     = step.LogLevel
	LogEventKind = step.LogEventKind
)

// Never is the deadline that is never reached.
const Never = step.Never

// InboundStream is the bit that is set in the IDs of streams that peers opened.
const InboundStream = step.InboundStream

// The logs that a driver keeps for a node.
const (
	NodeLog = step.NodeLog
	DataLog = step.DataLog
)

// The kinds of effects. Package step says which fields of Effect each one uses.
const (
	Reply         = step.Reply
	ReplyAndDrain = step.ReplyAndDrain
	CloseClient   = step.CloseClient
	SendDatagram  = step.SendDatagram
	OpenStream    = step.OpenStream
	SendStream    = step.SendStream
	CloseStream   = step.CloseStream
	Append        = step.Append
	Release       = step.Release
	Stop          = step.Stop
	Log           = step.Log
	Sync          = step.Sync
	CallServer    = step.CallServer
	RecallClient  = step.RecallClient
	ReturnClient  = step.ReturnClient
)

// The outcomes of a Call.
const (
	NoFailure      = step.NoFailure
	HostUnknown    = step.HostUnknown
	RequestUnsent  = step.RequestUnsent
	RepliesMissing = step.RepliesMissing
)

// The levels and kinds of log events.
const (
	LogDebug        = step.LogDebug
	LogVerbose      = step.LogVerbose
	LogNotice       = step.LogNotice
	LogWarning      = step.LogWarning
	MemberSuspected = step.MemberSuspected
	MemberAnswers   = step.MemberAnswers
	MemberFailed    = step.MemberFailed
	MemberStopped   = step.MemberStopped
	MemberBack      = step.MemberBack
	MemberJoined    = step.MemberJoined
	MemberForgotten = step.MemberForgotten
	MemberMoved     = step.MemberMoved
	ClusterJoined   = step.ClusterJoined
	ClusterLeft     = step.ClusterLeft
	ClusterUp       = step.ClusterUp
	ClusterDown     = step.ClusterDown
	LeaderChanged   = step.LeaderChanged
	LeaderMissing   = step.LeaderMissing
	MeetFailed      = step.MeetFailed
	IdentityCopied  = step.IdentityCopied
	DiskSlow        = step.DiskSlow
	DiskCaughtUp    = step.DiskCaughtUp
	DiskFailed      = step.DiskFailed
	DiskBack        = step.DiskBack
	DataSlow        = step.DataSlow
	DataHeld        = step.DataHeld
	DataCaughtUp    = step.DataCaughtUp
	DataFailed      = step.DataFailed
	DataBack        = step.DataBack
	DataOutdated    = step.DataOutdated
	HTTPRefused     = step.HTTPRefused
	TakenOver       = step.TakenOver
)

// AppendQuoted appends untrusted text as a single word of a log line; see step.AppendQuoted.
func AppendQuoted(dst []byte, text string) []byte { return step.AppendQuoted(dst, text) }
