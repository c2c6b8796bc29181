package server

import (
	"bufio"
	"context"
	"errors"
	"net"
	"time"

	"github.com/ember-cluster/ember/core"
)

const (
	// callChunk is the size of one write. The timeout applies to each chunk.
	callChunk = 64 << 10
	// maxReplyLine limits the length of a reply line, in bytes.
	maxReplyLine = 4 << 10
)

// callServer sends a request to another server, for MIGRATE, and passes the result to answered. It
// gives up when ctx ends.
func callServer(ctx context.Context, call *core.Call, answered func(*core.ServerAnswered)) {
	answer := &core.ServerAnswered{Number: call.Number}
	defer answered(answer)
	dialer := net.Dialer{Timeout: call.Timeout}
	connection, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(call.Host, call.Port))
	if err != nil {
		answer.Failure = core.RequestUnsent
		if _, unknown := errors.AsType[*net.DNSError](err); unknown {
			answer.Failure = core.HostUnknown
		}
		return
	}
	defer connection.Close()
	unregister := context.AfterFunc(ctx, func() { connection.Close() })
	defer unregister()
	for rest := call.Request; len(rest) > 0; {
		chunk := rest[:min(len(rest), callChunk)]
		_ = connection.SetDeadline(time.Now().Add(call.Timeout))
		if _, err := connection.Write(chunk); err != nil {
			answer.Failure = core.RequestUnsent
			return
		}
		rest = rest[len(chunk):]
	}
	lines := bufio.NewReaderSize(connection, maxReplyLine)
	for len(answer.Replies) < call.Replies {
		_ = connection.SetDeadline(time.Now().Add(call.Timeout))
		line, partial, err := lines.ReadLine()
		if err != nil || partial {
			answer.Failure = core.RepliesMissing
			return
		}
		answer.Replies = append(answer.Replies, append([]byte(nil), line...))
	}
}
