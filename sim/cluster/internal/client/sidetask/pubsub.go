package sidetask

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// subscription is the side task for workload.InputListen.
type subscription struct {
	facts.Subscription
	client.Side
	seconds int
	command string
}

const maxListening = 600

// messageKinds has the kind of push that follows each command.
var messageKinds = map[string]string{"SUBSCRIBE": "message", "PSUBSCRIBE": "pmessage", "SSUBSCRIBE": "smessage"}

func parseSubscription(args []string) (client.SideTask, error) {
	if len(args) != 4 || messageKinds[args[2]] == "" {
		return nil, fmt.Errorf("%s takes a number of seconds, SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE, and a channel",
			workload.InputListen)
	}
	seconds, err := client.ParseCount(args[1], maxListening)
	l := &subscription{seconds: seconds, command: args[2], Side: client.Side{Background: true, AnyRole: true}}
	l.Channel = args[3]
	if l.command == "SSUBSCRIBE" {
		l.Route = l.Channel
	}
	return l, err
}

// name returns the channel, or a pattern that matches no other channel of a run.
func (l *subscription) name() string {
	if l.command == "PSUBSCRIBE" {
		return l.Channel + "*"
	}
	return l.Channel
}

func (l *subscription) Start() {
	l.Listen(l.Target(), l.pushed)
	l.Log = l.Last().Log
	l.Ask(l.subscribed, l.command, l.name())
}

func (l *subscription) subscribed(reply *resp.Value) {
	switch {
	case l.FollowMoved(reply):
		l.Disconnect()
		l.Start()
	case reply.IsError():
		l.ExpectRefusal(reply, l.command, l.Channel)
		l.Close()
	default:
		l.Began = l.Last().Ordinal
		l.Hold(time.Duration(l.seconds)*time.Second, l.end)
	}
}

// end unsubscribes. A shard channel is first subscribed again, because a redirect then shows that
// its slot has left.
func (l *subscription) end() {
	if l.command == "SSUBSCRIBE" {
		l.Ask(l.subscribedAgain, l.command, l.name())
	} else {
		l.unsubscribe()
	}
}

func (l *subscription) subscribedAgain(reply *resp.Value) {
	if reply.IsError() {
		l.ExpectRefusal(reply, l.command, l.Channel)
		l.Redirected = bytes.HasPrefix(reply.Str, []byte("MOVED "))
	}
	l.unsubscribe()
}

func (l *subscription) unsubscribe() {
	l.Ask(l.unsubscribed, strings.Replace(l.command, "SUB", "UNSUB", 1), l.name())
}

func (l *subscription) unsubscribed(reply *resp.Value) {
	if reply.IsError() {
		l.ExpectRefusal(reply, l.command, l.Channel)
	} else {
		l.Ended = l.Last().Ordinal
	}
	l.Close()
}

func (l *subscription) pushed(push *resp.Value) {
	if l.command == "SSUBSCRIBE" && len(push.Array) == 3 && string(push.Array[0].Str) == "sunsubscribe" &&
		l.Env.Facts.Reconfigures {
		l.SlotMoved = true
		return
	}
	last := len(push.Array) - 1
	if last < 2 || string(push.Array[0].Str) != messageKinds[l.command] || string(push.Array[last-1].Str) != l.Channel {
		l.CannotUse(push, l.command, l.Channel)
		return
	}
	l.Received = append(l.Received, string(push.Array[last].Str))
}

func (l *subscription) Record(h *facts.History) {
	h.Subscriptions = append(h.Subscriptions, &l.Subscription)
}

func (l *subscription) Describe() string {
	return fmt.Sprintf("subscribes to %s for %d s: %d messages", l.Channel, l.seconds, len(l.Received))
}
