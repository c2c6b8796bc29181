package step

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ember-cluster/ember/core/wire"
)

// News is something that those who run a node want to know: one line of its log.
type News struct {
	// Event is what has happened.
	Event NewsEvent
	// Node is the other member that it is about, zero if there is none.
	Node wire.NodeID
	// Details are what else there is to say, in the order in which it is shown.
	Details []NewsDetail
	// LeftOut counts the news of the same event that came too fast and are not told: all those since the one before this.
	LeftOut int
}

// NewsDetail is a detail by its name, a word in lower case. The value may be anybody's text: see AppendQuoted.
type NewsDetail struct{ Name, Value string }

// NewsLevel says how much news matter, in Redis's steps.
type NewsLevel uint8

const (
	DebugNews NewsLevel = iota
	VerboseNews
	NoticeNews
	WarningNews
)

var newsLevelWords = [...]string{"debug", "verbose", "notice", "warning"}

// String returns the word by which loglevel calls it.
func (l NewsLevel) String() string { return newsLevelWords[l] }

// NewsEvent is a kind of news.
type NewsEvent uint8

const (
	// What happens to other members.
	MemberSuspected NewsEvent = iota + 1
	MemberAnswers
	MemberFailed
	MemberStopped
	MemberBack
	MemberJoined
	MemberForgotten
	MemberMoved
	// What happens to this node, or to the cluster as it sees it.
	ClusterJoined
	ClusterLeft
	ClusterUp
	ClusterDown
	LeaderChanged
	LeaderMissing
	MeetFailed
	IdentityCopied
	// What happens to the disk.
	DiskSlow
	DiskCaughtUp
	DiskFailed
	DiskBack
	// What happens to the log of the data.
	DataSlow
	DataHeld
	DataCaughtUp
	DataFailed
	DataBack
	DataOutdated
	// What clients do.
	HTTPRefused
	// What scripts write to the log, by its level.
	ScriptDebug
	ScriptVerbose
	ScriptNotice
	ScriptWarning
	// What operators do.
	TakenOver
	// What cluster-init does.
	ClusterFounded
	ClusterInitWaits
	AddressConflict

	newsEvents
)

// newsTexts has the level of each event, and the words for it. Those for the state of the cluster are Redis's.
var newsTexts = [newsEvents]struct {
	level NewsLevel
	text  string
}{
	MemberSuspected: {NoticeNews, "a node does not answer and is suspected"},
	MemberAnswers:   {NoticeNews, "a suspected node answers"},
	MemberFailed:    {WarningNews, "a node has failed"},
	MemberStopped:   {NoticeNews, "a node has been stopped"},
	MemberBack:      {NoticeNews, "a node is back"},
	MemberJoined:    {NoticeNews, "a node has joined the cluster"},
	MemberForgotten: {NoticeNews, "a node was forgotten: it is no member any more"},
	MemberMoved:     {NoticeNews, "a node has moved to another address"},
	ClusterJoined:   {NoticeNews, "this node has joined a cluster"},
	ClusterLeft:     {NoticeNews, "this node is no member of its cluster any more, and alone"},
	ClusterUp:       {NoticeNews, "Cluster state changed: ok"},
	ClusterDown:     {WarningNews, "Cluster state changed: fail"},
	LeaderChanged:   {NoticeNews, "the decisions on the configuration have a new leader"},
	LeaderMissing:   {WarningNews, "no node leads: nothing can be changed about the configuration until a majority of the voters is connected"},
	MeetFailed:      {WarningNews, "meeting another node has come to nothing"},
	IdentityCopied:  {WarningNews, "another node has this node's identity: was its directory copied?"},
	DiskSlow:        {WarningNews, "the disk is slow: what was written is not durable yet"},
	DiskCaughtUp:    {NoticeNews, "the disk has caught up"},
	DiskFailed:      {WarningNews, "the disk has failed: what needs it is refused, all else is served"},
	DiskBack:        {NoticeNews, "the disk works again"},
	DataSlow:        {WarningNews, "the disk is slow: changes of keys pile up in memory, and clients that write will have to wait if that goes on"},
	DataHeld:        {WarningNews, "clients that write wait for the disk"},
	DataCaughtUp:    {NoticeNews, "the disk has the changes of keys again that had piled up"},
	DataFailed:      {WarningNews, "the log of the data has failed: writes are refused, reads are served"},
	DataBack:        {NoticeNews, "the log of the data works again"},
	DataOutdated:    {WarningNews, "SHUTDOWN is refused: appendonly has been turned on, and not all keys are written yet"},
	HTTPRefused: {WarningNews, "Possible SECURITY ATTACK detected: a client speaks HTTP, as a browser does when a page on the web makes it send " +
		"commands. Its connection is closed, and none of them was executed"},
	TakenOver:     {WarningNews, "this node has taken over without being in sync: acknowledged writes may be lost"},
	ScriptDebug:   {DebugNews, scriptSays},
	ScriptVerbose: {VerboseNews, scriptSays},
	ScriptNotice:  {NoticeNews, scriptSays},
	ScriptWarning: {WarningNews, scriptSays},

	ClusterFounded:   {NoticeNews, "this node begins a cluster: it serves all slots, until others join and take some"},
	ClusterInitWaits: {WarningNews, "this node cannot begin a cluster yet"},
	AddressConflict:  {WarningNews, "this node serves no keys, because another cluster has a member at its address"},
}

const scriptSays = "a script says"

// Level returns how much an event matters.
func (e NewsEvent) Level() NewsLevel { return newsTexts[e].level }

// String returns the words for an event. They have no line break.
func (e NewsEvent) String() string { return newsTexts[e].text }

// All returns all details, with what the other fields say among them.
func (n *News) All() []NewsDetail {
	all := make([]NewsDetail, 0, len(n.Details)+2)
	if !n.Node.IsZero() {
		all = append(all, NewsDetail{"node", n.Node.String()})
	}
	all = append(all, n.Details...)
	if n.LeftOut > 0 {
		all = append(all, NewsDetail{"left_out", strconv.Itoa(n.LeftOut)})
	}
	return all
}

// String returns the news as one line without its end: the words for the event, and the details as name=value.
func (n *News) String() string {
	line := []byte(n.Event.String())
	for _, detail := range n.All() {
		line = append(append(append(line, ' '), detail.Name...), '=')
		line = AppendQuoted(line, detail.Value)
	}
	return string(line)
}

// AppendQuoted appends a text so that it is one word of a line, whoever has written it: in quotes, with what is not printable escaped,
// unless it is a plain word already.
func AppendQuoted(dst []byte, text string) []byte {
	plain := func(r rune) bool { return r > ' ' && r != '"' && r != '=' && r != utf8.RuneError && unicode.IsPrint(r) }
	if text != "" && strings.IndexFunc(text, func(r rune) bool { return !plain(r) }) < 0 {
		return append(dst, text...)
	}
	return strconv.AppendQuote(dst, text)
}
