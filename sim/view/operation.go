package view

import "time"

// A Requester is a process that sends requests to other hosts and keeps a list of them.
type Requester interface {
	// Operations returns the number of operations that the host has started, across all of its
	// boots.
	Operations() int
	// Operation returns one of them. They are numbered from 0 in the order in which they started.
	Operation(number int) Operation
}

// Outcome is what a client knows about the fate of its operation.
type Outcome uint8

// The possible outcomes.
const (
	Pending Outcome = iota // no reply yet
	// Answered means that the client received a reply.
	Answered
	Refused // rejected, definitely without effect
	Unknown // no reply, and it may have taken effect
)

// An Operation is a request together with all attempts to send it.
type Operation struct {
	ID int // unique within the run
	// Call and Return are virtual times. Return is when the client learned the outcome or timed
	// out. It is ignored while the outcome is Pending.
	Call, Return time.Duration
	Outcome      Outcome
	Request      string
	Reply        string
	Attempts     []Attempt
}

// An Attempt is one transmission of a request.
type Attempt struct {
	At time.Duration // virtual time
	To string        // name of the host
	// Answer is the response to this attempt if it did not complete the operation, such as a
	// redirect.
	Answer string
}
