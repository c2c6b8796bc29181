package view

// A Chunk is a part of a recorded run in the format that the page reads. It stores columns of
// numbers, which compress well and need no object per record. Times are nanoseconds of virtual
// time. Hosts and texts are indexes into the concatenated Hosts and Texts of all chunks so far, and
// text 0 is empty.
type Chunk struct {
	Hosts []string `json:"hosts,omitempty"` // names of new hosts
	Texts []string `json:"texts,omitempty"` // new texts

	Records    records     `json:"records"`
	Messages   messages    `json:"messages"`
	Facts      facts       `json:"facts"`
	Shares     []share     `json:"shares,omitempty"`
	Groups     []group     `json:"groups,omitempty"`
	Milestones []Milestone `json:"milestones,omitempty"` // new milestones
	Faults     []fault     `json:"faults,omitempty"`     // new faults
	FaultEnds  []faultEnd  `json:"faultEnds,omitempty"`
	Operations operations  `json:"operations"` // new or changed operations

	Now    int64  `json:"now"`
	Events uint64 `json:"events"`
	Hash   string `json:"hash"` // hash so far, 16 hexadecimal digits
}

// records holds events and effects in order.
type records struct {
	Time   []int64  `json:"time"`  // delta from the previous record
	Event  []uint64 `json:"event"` // event number, as a delta from the previous record
	Host   []int    `json:"host"`  // -1 for the world
	Action []int    `json:"action"`
	Peer   []int    `json:"peer"`   // host, or -1
	Stream []int    `json:"stream"` // connection, numbered from 1 by first appearance, or 0
	Text   []int    `json:"text"`
}

// messages pairs the index of each sending record with that of the receiving record.
type messages struct {
	From []int `json:"from"`
	To   []int `json:"to"`
}

// facts holds the changes in the facts that hosts report.
type facts struct {
	Time   []int64 `json:"time"`
	Host   []int   `json:"host"`
	Name   []int   `json:"name"`  // text
	Value  []int   `json:"value"` // text; 0 removes the fact
	Tone   []int   `json:"tone"`
	Detail []bool  `json:"detail"`
}

// group is the group that a host belongs to from Time on.
type group struct {
	Time int64  `json:"time"`
	Host int    `json:"host"`
	Name string `json:"name"`
}

// share is the part of the space that a host holds from Time on.
type share struct {
	Time   int64 `json:"time"`
	Host   int   `json:"host"`
	Ranges []int `json:"ranges"` // first, last, first, last, …
}

// fault is the start of a fault.
type fault struct {
	Time    int64  `json:"time"`
	Kind    string `json:"kind"`
	Family  string `json:"family"` // network, hosts, disks or points
	Hosts   []int  `json:"hosts"`
	Peers   []int  `json:"peers"`
	Text    string `json:"text"`
	Instant bool   `json:"instant"`
}

// faultEnd is the end of a fault, identified by its index among all faults so far.
type faultEnd struct {
	Fault int   `json:"fault"`
	Time  int64 `json:"time"`
}

// operations holds client operations. An entry replaces an earlier one with the same ID.
type operations struct {
	ID       []int     `json:"id"`
	Host     []int     `json:"host"`
	Call     []int64   `json:"call"`
	Return   []int64   `json:"return"` // -1 while pending
	Outcome  []int     `json:"outcome"`
	Request  []int     `json:"request"`  // text
	Reply    []int     `json:"reply"`    // text
	Attempts [][]int64 `json:"attempts"` // triples of time, host and answer text
}
