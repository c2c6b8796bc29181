package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// session sends commands to one node at a time, and prints the replies.
type session struct {
	// options also has the credentials and the protocol that later commands have chosen.
	options        Options
	stdout, stderr io.Writer
	// screen is stdout if that is a terminal, or else nil.
	screen *os.File
	raw    bool
	// readsLines is set if the commands come from a script or from the prompt.
	readsLines bool

	address string
	// node is the connection to address, or nil.
	node     *respclient.Client
	database int
	// fallbackPassword is for connect.Flags.Login.
	fallbackPassword string
	// awaitsLogin is set if the node has refused to set up the connection before AUTH.
	awaitsLogin bool
	// inTransaction is set after MULTI, and watches after WATCH.
	inTransaction, watches bool
	// queued has the commands of the transaction.
	queued [][]string

	sawError, quit bool
}

func (s *session) print(text string) error {
	_, err := io.WriteString(s.stdout, text)
	return err
}

func (s *session) report(err error) {
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintln(s.stderr, err)
	}
}

// repeat executes a command count times, or for ever if count is negative.
func (s *session) repeat(ctx context.Context, command []string, count int) error {
	if is(command, "help", "?") {
		return s.print(help(command[1:]))
	}
	for i := 0; i != count && ctx.Err() == nil; i++ {
		if i > 0 {
			pause(ctx, s.options.Interval.Duration)
		}
		if err := s.execute(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func pause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}

// execute sends a command and prints all that the node replies to it.
func (s *session) execute(ctx context.Context, command []string) error {
	reply, err := s.route(ctx, command)
	switch {
	case is(command, "shutdown") && errors.Is(err, errClosed):
		return nil
	case err != nil:
		return err
	case reply.IsError() && s.options.Fail && !s.readsLines:
		return respclient.ErrorReply(reply.Str)
	case !reply.IsError() && subscribes(command) && s.screen != nil && !s.raw:
		fmt.Fprintln(s.screen, "Reading messages... (press Ctrl-C to quit)")
	}
	s.sawError = s.sawError || reply.IsError()
	if err := s.printReply(command, &reply); err != nil {
		return err
	}
	if reply.IsError() || s.inTransaction {
		s.trackTransaction(command, &reply)
		return nil
	}
	switch {
	case subscribes(command) || is(command, "monitor"):
		return s.printMore(ctx, command, -1)
	case unsubscribes(command): // there is one reply for each channel
		return s.printMore(ctx, command, max(len(command)-2, 0))
	}
	return s.track(command)
}

func subscribes(command []string) bool { return is(command, "subscribe", "psubscribe", "ssubscribe") }

func unsubscribes(command []string) bool {
	return is(command, "unsubscribe", "punsubscribe", "sunsubscribe")
}

// printMore prints count further replies, or all if count is negative.
func (s *session) printMore(ctx context.Context, command []string, count int) error {
	for i := 0; i != count; i++ {
		reply, err := s.receive(ctx)
		if err != nil {
			return err
		}
		if err := s.printReply(command, &reply); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) printReply(command []string, reply *resp.Value) error {
	var text []byte
	switch {
	case repliesWithText(command) && !s.inTransaction:
		text = AppendRaw(nil, reply)
	case s.raw:
		text = append(AppendRaw(nil, reply), '\n')
	default:
		text = append(appendTyped(nil, reply, 0), '\n')
	}
	_, err := s.stdout.Write(text)
	return err
}

const (
	// A MOVED and an ASK are usual. More redirects mean that the nodes disagree for a moment.
	promptRedirects = 2
	redirectPause   = 100 * time.Millisecond
	maxRedirects    = 30
)

// route returns the reply to a command, under -c from the node that serves it. A transaction stays
// at its node, because another one would execute the command at once.
func (s *session) route(ctx context.Context, command []string) (resp.Value, error) {
	for redirects := 0; ; redirects++ {
		reply, err := s.call(ctx, command)
		if err != nil || !reply.IsError() || !s.options.Follow || s.inTransaction {
			return reply, err
		}
		to, redirected := redirect.Parse(reply.Str)
		switch {
		case !redirected:
			return reply, nil
		case redirects == maxRedirects:
			return reply, fmt.Errorf("Error: too many redirects, the last: %s", reply.Str)
		case redirects >= promptRedirects:
			pause(ctx, redirectPause)
		}
		s.disconnect()
		host, _, _ := net.SplitHostPort(s.address)
		s.address = net.JoinHostPort(cmp.Or(to.Endpoint, host), strconv.Itoa(int(to.Port)))
		if s.readsLines {
			fmt.Fprintf(s.stdout, "-> Redirected to slot [%d] located at %s\n", to.Slot, s.address)
		}
		if to.Kind == redirect.KindAsk {
			if reply, err := s.call(ctx, []string{"ASKING"}); err != nil || reply.IsError() {
				return reply, err
			}
		}
	}
}

// call sends a command to the current node and returns its reply. It never sends a command twice.
func (s *session) call(ctx context.Context, command []string) (resp.Value, error) {
	if err := cmp.Or(s.connect(), ctx.Err()); err != nil {
		return resp.Value{}, err
	}
	if err := s.node.Send(respclient.AppendCommand(nil, command...)); err != nil {
		return resp.Value{}, s.lose(err)
	}
	for {
		reply, err := s.receive(ctx)
		if err != nil || reply.Kind != resp.KindPush || subscribes(command) || unsubscribes(command) {
			return reply, err
		}
		s.showPush(&reply)
	}
}

// showPush prints a message that answers no command, unless a program reads the output.
func (s *session) showPush(push *resp.Value) {
	if s.screen != nil {
		fmt.Fprintf(s.screen, "%s\n", appendTyped(nil, push, 0))
	}
}

// receive waits for the next reply, or until ctx ends.
func (s *session) receive(ctx context.Context) (resp.Value, error) {
	stop := context.AfterFunc(ctx, s.node.Close)
	defer stop()
	reply, err := s.node.Next()
	if err != nil {
		return reply, s.lose(err)
	}
	return reply, nil
}
