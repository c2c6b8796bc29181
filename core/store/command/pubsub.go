package command

import (
	"github.com/ember-cluster/ember/core/store/session"
)

var (
	channelArguments = []Argument{{Name: "channel", Type: StringArgument, Multiple: true}}
	patternArguments = []Argument{{Name: "pattern", Type: PatternArgument, Multiple: true}}
	shardArguments   = []Argument{{Name: "shardchannel", Type: StringArgument, Multiple: true}}
	messageArgument  = Argument{Name: "message", Type: StringArgument}
)

func optional(arguments []Argument) []Argument {
	argument := arguments[0]
	argument.Optional = true
	return []Argument{argument}
}

var pubsubSpecs = []*Spec{
	{
		Name: "publish", Arity: 3, Flags: PubSub | Loading | Stale | Fast, MayReplicate: true, channels: firstChannel,
		Group: "pubsub", Since: "2.0.0", Summary: "Publishes a message to a channel.",
		Complexity: "O(N+M) in the channel's subscribers and in all patterns",
		Arguments:  []Argument{{Name: "channel", Type: StringArgument}, messageArgument},
		Run:        publish,
	},
	subscribeSpec("subscribe", "2.0.0", "Subscribes to channels.", session.Channel, channelArguments),
	subscribeSpec("psubscribe", "2.0.0", "Subscribes to channels that match patterns.", session.Pattern, patternArguments),
	unsubscribeSpec("unsubscribe", "2.0.0", "Unsubscribes from some channels, or from all.", session.Channel, channelArguments),
	unsubscribeSpec("punsubscribe", "2.0.0", "Unsubscribes from some patterns, or from all.", session.Pattern, patternArguments),
	shardSpec(subscribeSpec("ssubscribe", "7.0.0", "Subscribes to shard channels.", session.ShardChannel, shardArguments), false),
	shardSpec(unsubscribeSpec("sunsubscribe", "7.0.0", "Unsubscribes from some shard channels, or from all.", session.ShardChannel, shardArguments), true),
	{
		Name: "spublish", Arity: 3, Flags: PubSub | Loading | Stale | Fast, Keys: oneKey("not_key"), MayReplicate: true, channels: firstChannel,
		Group: "pubsub", Since: "7.0.0", Summary: "Publishes a message to a shard channel.",
		Complexity: "O(N) in the channel's subscribers",
		Arguments:  []Argument{{Name: "shardchannel", Type: StringArgument}, messageArgument},
		Run:        publishShard,
	},
	{
		Name: "pubsub", Arity: -2,
		Group: "pubsub", Since: "2.8.0", Summary: "Inspects channels and subscriptions.", Complexity: "Depends on the subcommand.",
		Subcommands: []*Spec{
			pubsubView("channels", -2, "2.8.0", "Lists the channels that have subscribers.", optional(patternArguments),
				func(c *Context) { c.listChannels(session.Channel) }),
			pubsubView("numsub", -2, "2.8.0", "Counts the subscribers of channels.", optional(channelArguments),
				func(c *Context) { c.countSubscribers(session.Channel) }),
			pubsubView("numpat", 2, "2.8.0", "Counts the patterns that have subscribers.", nil,
				func(c *Context) { c.Reply.Int(int64(c.Sessions.NameCount(session.Pattern))) }),
			pubsubView("shardchannels", -2, "7.0.0", "Lists the shard channels that have subscribers.", optional(patternArguments),
				func(c *Context) { c.listChannels(session.ShardChannel) }),
			pubsubView("shardnumsub", -2, "7.0.0", "Counts the subscribers of shard channels.", optional(shardArguments),
				func(c *Context) { c.countSubscribers(session.ShardChannel) }),
			helpSpec("pubsub", "pubsub", "6.2.0", 0),
		},
	},
}

func subscribeSpec(name, since, summary string, kind session.Kind, arguments []Argument) *Spec {
	channels := everyChannel
	if kind == session.Pattern {
		channels = everyPattern
	}
	return &Spec{
		Name: name, Arity: -2, Flags: PubSub | NoScript | Loading | Stale, Subscriber: true, PushReply: true, channels: channels,
		Group: "pubsub", Since: since, Summary: summary, Complexity: "O(N) in the number of names", Arguments: arguments,
		Run: func(c *Context) { c.subscribe(kind) },
	}
}

func unsubscribeSpec(name, since, summary string, kind session.Kind, arguments []Argument) *Spec {
	return &Spec{
		Name: name, Arity: -1, Flags: PubSub | NoScript | Loading | Stale, Subscriber: true, PushReply: true,
		Group: "pubsub", Since: since, Summary: summary, Complexity: "O(N) in the number of names", Arguments: optional(arguments),
		Run: func(c *Context) { c.unsubscribe(kind) },
	}
}

// shardSpec makes a command route by the slots of its channels, as if they were keys.
func shardSpec(spec *Spec, optional bool) *Spec {
	spec.Keys = everyKey(1, "not_key")
	spec.Keys.Optional = optional
	return spec
}

func pubsubView(name string, arity int, since, summary string, arguments []Argument, run func(*Context)) *Spec {
	return &Spec{
		Name: "pubsub|" + name, Arity: arity, Flags: PubSub | Loading | Stale,
		Group: "pubsub", Since: since, Summary: summary, Complexity: "O(N) in the number of names", Arguments: arguments, Run: run,
	}
}

func matchChannel(pattern string, name []byte) bool { return globMatch([]byte(pattern), name, false) }

// Deliver sends a message to this node's subscribers, and returns the number of deliveries.
func Deliver(sessions *session.Registry, shard bool, channel, message []byte) int {
	if shard {
		return sessions.PublishShard(channel, message)
	}
	return sessions.Publish(channel, message, matchChannel)
}

// publish replies with the number of subscribers on this node only, as Redis Cluster does.
func publish(c *Context) {
	if c.standalone() && string(c.Args[1]) == switchChannel {
		c.fail(errSwitchChannel)
		return
	}
	delivered := Deliver(c.Sessions, false, c.Args[1], c.Args[2])
	c.Server.Broadcast(false, c.Args[1], c.Args[2])
	c.Reply.Int(int64(delivered))
}

func publishShard(c *Context) {
	delivered := Deliver(c.Sessions, true, c.Args[1], c.Args[2])
	c.Server.Broadcast(true, c.Args[1], c.Args[2])
	c.Reply.Int(int64(delivered))
}

const errShardSubscribe Error = "ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client"

func (c *Context) subscribe(kind session.Kind) {
	if kind == session.ShardChannel && c.InTransaction {
		c.fail(errShardSubscribe)
		return
	}
	for _, name := range c.Args[1:] {
		c.Sessions.Subscribe(c.Session, kind, string(name))
		c.confirm(c.Spec.Name, name, kind)
	}
}

// unsubscribe confirms each given name. Without names it confirms each current subscription, or
// sends one null if there are none.
func (c *Context) unsubscribe(kind session.Kind) {
	for _, name := range c.Args[1:] {
		c.Sessions.Unsubscribe(c.Session, kind, string(name))
		c.confirm(c.Spec.Name, name, kind)
	}
	if len(c.Args) > 1 {
		return
	}
	if c.Session.Subscriptions(kind) == 0 {
		c.confirm(c.Spec.Name, nil, kind)
	}
	for _, name := range c.Session.SubscribedNames(kind) {
		c.Sessions.Unsubscribe(c.Session, kind, name)
		c.confirm(c.Spec.Name, []byte(name), kind)
	}
}

// confirm writes the push for one name, with the resulting number of subscriptions. Channels and
// patterns are counted together, and shard channels separately.
func (c *Context) confirm(command string, name []byte, kind session.Kind) {
	s := c.Session
	count := s.Subscriptions(session.ShardChannel)
	if kind != session.ShardChannel {
		count = s.Subscriptions(session.Channel) + s.Subscriptions(session.Pattern)
	}
	c.Reply.Push(3)
	c.Reply.BulkString(command)
	if name == nil {
		c.Reply.Null()
	} else {
		c.Reply.Bulk(name)
	}
	c.Reply.Int(int64(count))
}

func (c *Context) listChannels(kind session.Kind) {
	if len(c.Args) > 3 {
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	names := c.Sessions.MatchingNames(kind, func(name string) bool {
		return len(c.Args) == 2 || globMatch(c.Args[2], []byte(name), false)
	})
	c.Reply.Array(len(names))
	for _, name := range names {
		c.Reply.BulkString(name)
	}
}

func (c *Context) countSubscribers(kind session.Kind) {
	c.Reply.Array(2 * len(c.Args[2:]))
	for _, name := range c.Args[2:] {
		c.Reply.Bulk(name)
		c.Reply.Int(int64(c.Sessions.Subscribers(kind, string(name))))
	}
}

// AdmitListener returns an error if a subscriber or monitor may not run a command. A RESP2
// subscriber may run only a few commands, and a monitor may not use keys.
func AdmitListener(s *session.Session, spec *Spec) error {
	switch {
	case s.Subscribed() && s.Protocol == 2 && !spec.Subscriber:
		return Error("ERR Can't execute '" + spec.Name +
			"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	case s.Monitor && (spec.Flags&(Write|ReadOnly) != 0 || spec.MayReplicate):
		return errReplicaClient
	}
	return nil
}

const errReplicaClient Error = "ERR Replica can't interact with the keyspace"
