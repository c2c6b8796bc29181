package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// scan prints the keys of the node.
func (s *session) scan() error {
	return s.scanPages(1, func(keys []resp.Value) error {
		for _, key := range keys {
			if err := s.printReply([]string{"SCAN"}, &key); err != nil {
				return err
			}
		}
		return nil
	})
}

// scanPages calls visit with each page of SCAN. It pauses for the interval after every burst of
// pages.
func (s *session) scanPages(burst int, visit func(keys []resp.Value) error) error {
	ctx, o := context.Background(), &s.options
	for cursor, pages := "0", 1; ; pages++ {
		reply, err := s.call(ctx, []string{"SCAN", cursor, "MATCH", o.Pattern, "COUNT", strconv.Itoa(o.Count)})
		switch {
		case err != nil:
			return err
		case len(reply.Array) != 2:
			return fmt.Errorf("SCAN error: %s", reply.Str)
		}
		if err := visit(reply.Array[1].Array); err != nil {
			return err
		}
		if cursor = string(reply.Array[0].Str); cursor == "0" {
			return nil
		}
		if pages%burst == 0 {
			pause(ctx, o.Interval.Duration)
		}
	}
}

// pipe copies the input to the node while it counts the replies. It does not parse the input, so
// it recognizes the end by the reply to an ECHO of its own.
func (s *session) pipe(input io.Reader) error {
	if err := s.connect(); err != nil {
		return err
	}
	u := &upload{node: s.node, marker: rand.Text(), timeout: s.options.PipeTimeout.Duration, inputErr: make(chan error, 1)}
	go u.send(input)
	err := u.receive(s.stderr)
	if u.sent.Load() {
		fmt.Fprintln(s.stdout, "All data transferred. Waiting for the last reply...")
	}
	switch {
	case len(u.inputErr) > 0:
		return fmt.Errorf("Error reading from stdin: %w", <-u.inputErr)
	case errors.Is(err, os.ErrDeadlineExceeded):
		fmt.Fprintf(s.stderr, "No replies for %g seconds: exiting.\n", u.timeout.Seconds())
		u.errors++
	case err != nil:
		return s.lose(err)
	default:
		fmt.Fprintln(s.stdout, "Last reply received from server.")
	}
	fmt.Fprintf(s.stdout, "errors: %d, replies: %d\n", u.errors, u.replies)
	if u.errors > 0 {
		return errReported
	}
	return nil
}

// upload is a run of --pipe.
type upload struct {
	node    *respclient.Client
	marker  string
	timeout time.Duration
	// sent is set once the input has ended. Only then does the timeout apply.
	sent     atomic.Bool
	inputErr chan error

	errors, replies int
}

// send sends the input and the ECHO. It leaves a failed connection to receive, which may still get
// the node's reason.
func (u *upload) send(input io.Reader) {
	for buffer := make([]byte, 64<<10); ; {
		n, err := input.Read(buffer)
		if u.node.Send(buffer[:n]) != nil {
			return
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			u.inputErr <- err
			u.node.Close()
			return
		}
	}
	u.sent.Store(true)
	u.extendDeadline()
	_ = u.node.Send(respclient.AppendCommand([]byte("\r\n"), "ECHO", u.marker)) // the last line may lack its end
}

// receive counts the replies before the marker, and prints the errors among them.
func (u *upload) receive(stderr io.Writer) error {
	for {
		reply, err := u.node.Next()
		if err != nil || string(reply.Str) == u.marker {
			return err
		}
		u.replies++
		if reply.IsError() {
			u.errors++
			fmt.Fprintf(stderr, "%s\n", reply.Str)
		}
		u.extendDeadline()
	}
}

func (u *upload) extendDeadline() {
	if u.timeout > 0 && u.sent.Load() {
		u.node.Conn.SetReadDeadline(time.Now().Add(u.timeout))
	}
}
