// Package wire finds the calls in the bytes of a connection, for the report of a failure. It reads
// HTTP/1, and HTTP/2 with gRPC, unless they are encrypted.
//
// Call it only after the run has ended. The simulated program may use the same libraries, and a change
// of their pools would move its scheduling points.
package wire

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim/story"
)

// Decode returns the exchanges of a connection, or nil if it speaks another protocol.
// It stops at the first bytes that it cannot read.
func Decode(writes []story.Write) []story.Exchange {
	if i := slices.IndexFunc(writes, func(w story.Write) bool { return w.Data == nil }); i >= 0 {
		writes = writes[:i]
	}
	requests := newSide(writes, false)
	if start, _ := requests.Peek(len(preface)); string(start) == preface {
		return decodeHTTP2(writes)
	}
	return decodeHTTP1(requests, newSide(writes, true))
}

// A side reads what one end of a connection has written.
type side struct {
	*bufio.Reader
	source *bytes.Reader
	// ends and times have the offset after each write, and its time.
	ends  []int
	times []time.Duration
}

func newSide(writes []story.Write, isReply bool) *side {
	s := &side{}
	var data []byte
	for _, w := range writes {
		if w.IsReply == isReply {
			data = append(data, w.Data...)
			s.ends, s.times = append(s.ends, len(data)), append(s.times, w.At)
		}
	}
	s.source = bytes.NewReader(data)
	s.Reader = bufio.NewReader(s.source)
	return s
}

// now returns the time of the write that has the last byte read.
func (s *side) now() time.Duration {
	i, _ := slices.BinarySearch(s.ends, int(s.source.Size())-s.source.Len()-s.Buffered())
	return s.times[i]
}

// isInterim reports whether another reply to the same request follows one with this status.
func isInterim(status int) bool {
	return status < http.StatusOK && status != http.StatusSwitchingProtocols
}

func decodeHTTP1(requests, replies *side) (exchanges []story.Exchange) {
	for {
		request, err := http.ReadRequest(requests.Reader)
		if err != nil {
			return exchanges
		}
		e := story.Exchange{At: requests.now(), Name: request.Method + " " + request.RequestURI}
		e.Body, _ = io.ReadAll(request.Body) // the run may have ended in the middle
		reply, err := http.ReadResponse(replies.Reader, request)
		for err == nil && isInterim(reply.StatusCode) {
			reply, err = http.ReadResponse(replies.Reader, request)
		}
		if err == nil {
			e.End, e.Status, e.HasFailed = replies.now(), strconv.Itoa(reply.StatusCode), reply.StatusCode >= http.StatusInternalServerError
			e.Reply, _ = io.ReadAll(reply.Body) // likewise
		}
		exchanges = append(exchanges, e)
	}
}
