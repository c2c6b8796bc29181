package core

import "github.com/ember-cluster/ember/core/step"

// These are package step's, where they are described: the clock, the names and the effects that a driver and a node share.
type (
	Clock       = step.Clock
	Call        = step.Call
	CallFailure = step.CallFailure
	ClientID    = step.ClientID
	StreamID    = step.StreamID
	LogID       = step.LogID
	EffectKind  = step.EffectKind
	Effect      = step.Effect
	News        = step.News
	NewsDetail  = step.NewsDetail
	NewsLevel   = step.NewsLevel
	NewsEvent   = step.NewsEvent
)

// Never is the deadline of one who waits for nothing.
const Never = step.Never

// InboundStream is the bit that tells the numbers of incoming streams from those of outgoing ones.
const InboundStream = step.InboundStream

// The logs that a driver keeps for a node.
const (
	NodeLog = step.NodeLog
	DataLog = step.DataLog
)

// The kinds of effects. The comments in package step name the fields of Effect that count for each.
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
	Tell          = step.Tell
	Sync          = step.Sync
	CallServer    = step.CallServer
)

// How a Call has ended.
const (
	NoFailure      = step.NoFailure
	HostUnknown    = step.HostUnknown
	RequestUnsent  = step.RequestUnsent
	RepliesMissing = step.RepliesMissing
)

// The levels and the events of News.
const (
	DebugNews       = step.DebugNews
	VerboseNews     = step.VerboseNews
	NoticeNews      = step.NoticeNews
	WarningNews     = step.WarningNews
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

// AppendQuoted appends a text so that it is one word of a line, whoever has written it; see step.AppendQuoted.
func AppendQuoted(dst []byte, text string) []byte { return step.AppendQuoted(dst, text) }
