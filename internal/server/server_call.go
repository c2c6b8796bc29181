package server

import (
	"bufio"
	"context"
	"crypto/tls"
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

// callServer sends a request to another server, for MIGRATE, over TLS unless secure is nil. It
// gives up when ctx ends.
func callServer(ctx context.Context, call *core.Call, secure *tls.Config) *core.ServerAnswered {
	answer := &core.ServerAnswered{Number: call.Number}
	dialer := &net.Dialer{Timeout: call.Timeout}
	dial := dialer.DialContext
	if secure != nil {
		dial = (&tls.Dialer{NetDialer: dialer, Config: secure}).DialContext
	}
	connection, err := dial(ctx, "tcp", net.JoinHostPort(call.Host, call.Port))
	if err != nil {
		answer.Failure = core.RequestUnsent
		if _, unknown := errors.AsType[*net.DNSError](err); unknown {
			answer.Failure = core.HostUnknown
		}
		return answer
	}
	defer connection.Close()
	unregister := context.AfterFunc(ctx, func() { connection.Close() })
	defer unregister()
	for rest := call.Request; len(rest) > 0; {
		chunk := rest[:min(len(rest), callChunk)]
		_ = connection.SetDeadline(time.Now().Add(call.Timeout))
		if _, err := connection.Write(chunk); err != nil {
			answer.Failure = core.RequestUnsent
			return answer
		}
		rest = rest[len(chunk):]
	}
	lines := bufio.NewReaderSize(connection, maxReplyLine)
	for len(answer.Replies) < call.Replies {
		_ = connection.SetDeadline(time.Now().Add(call.Timeout))
		line, partial, err := lines.ReadLine()
		if err != nil || partial {
			answer.Failure = core.RepliesMissing
			return answer
		}
		answer.Replies = append(answer.Replies, append([]byte(nil), line...))
	}
	return answer
}
