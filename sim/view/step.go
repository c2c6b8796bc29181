package view

import "time"

// A Step is a row of a sequence diagram: an arrow from one host to another, or a note.
type Step struct {
	Time time.Duration `json:"time"`
	// From and To are hosts. A note has no From, and no To either if it concerns the whole run.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	Text string `json:"text"`
	// Result is that of a call whose reply has no step of its own.
	Result  string `json:"result,omitempty"`
	IsReply bool   `json:"isReply,omitempty"`
	// IsLost is set for a message that never arrives.
	IsLost bool `json:"isLost,omitempty"`
	// IsInFlight is set for one that arrives only in a later step, or after the last.
	IsInFlight bool `json:"isInFlight,omitempty"`
	// Two steps with the same Message, unless that is 0, are the ends of one arrow: a late message is
	// sent in the first, and arrives in the second.
	Message int `json:"message,omitempty"`
	// Side is set for a partition, which separates those hosts from OtherSide, or else from all others,
	// until Until. Commas separate the names. If IsOneWay is set, it drops only what Side sends.
	Side      string        `json:"side,omitempty"`
	OtherSide string        `json:"otherSide,omitempty"`
	Until     time.Duration `json:"until,omitempty"`
	IsOneWay  bool          `json:"isOneWay,omitempty"`
	// Request is a short name of the request that has caused the step, and determines its colour.
	Request string `json:"request,omitempty"`
	// Connection names the caller's connection, or the two ends of a message.
	Connection string `json:"connection,omitempty"`
	// The steps with the same Transaction, unless that is 0, lie on one bar beside the line of To.
	Transaction int  `json:"transaction,omitempty"`
	Tone        Tone `json:"tone,omitempty"`
}
