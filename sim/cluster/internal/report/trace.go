package report

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Program is a sim.Program that can also describe its traffic for a trace.
type Program func(h *sim.Host) sim.Process

// Boot implements sim.Program.
func (p Program) Boot(h *sim.Host) sim.Process { return p(h) }

// Describe implements sim.Describer. It returns "" for bytes that it cannot decode, such as half a
// command.
func (p Program) Describe(kind sim.EventKind, port uint16, data []byte) string {
	if port == layout.BusPort {
		return describeBus(data, kind == sim.EventStreamData)
	}
	if text := describeCommands(data); text != "" {
		return text
	}
	return describeReplies(data)
}

// describeBus formats bus messages. A chunk of a stream may begin in the middle of a message.
func describeBus(data []byte, stream bool) string {
	var words []string
	for len(data) > 0 {
		envelope, size, err := wire.Open(data, wire.MaxFrame-wire.Overhead)
		switch {
		case err != nil && !stream:
			return "damaged: " + err.Error()
		case err != nil || size == 0:
			return strings.Join(append(words, "part of a message"), "; ")
		}
		words = append(words, describeEnvelope(envelope.Kind, envelope.Payload))
		data = data[size:]
	}
	return strings.Join(words, "; ")
}

func describeEnvelope(kind wire.Kind, payload []byte) string {
	const receiver = len(wire.NodeID{})
	detail := ""
	switch {
	case kind == wire.KindGossip:
		return gossip.Describe(payload)
	case kind == wire.KindReplication:
		detail = tap.DescribeReplication(payload)
	case kind == wire.KindConsensus:
		detail = consensus.Describe(payload)
	case kind == wire.KindAddressed && len(payload) > receiver:
		detail = consensus.Describe(payload[receiver:])
	}
	return strings.TrimSpace(kind.String() + " " + detail)
}

// describeCommands formats requests as they would be typed in redis-cli.
func describeCommands(data []byte) string {
	if data[0] != '*' {
		return "" // simulated clients send no inline commands
	}
	var parser resp.Parser
	var commands []string
	for len(data) > 0 {
		args, size, err := parser.Next(data)
		if err != nil || size == 0 {
			return ""
		}
		words := make([]string, len(args))
		for i, arg := range args {
			words[i] = string(arg)
		}
		commands = append(commands, strings.Join(words, " "))
		data = data[size:]
	}
	return fmt.Sprintf("%q", strings.Join(commands, "; "))
}

// describeReplies formats replies.
func describeReplies(data []byte) string {
	var replies []string
	for len(data) > 0 {
		reply, size, err := resp.ReadValue(data, resp.ReplyLimits{})
		if err != nil || size == 0 {
			return ""
		}
		replies = append(replies, respconn.Model(&reply).String())
		data = data[size:]
	}
	text := strings.Join(replies, "; ")
	const longest = 120
	if len(text) > longest {
		text = text[:longest] + "…"
	}
	return "→ " + text
}
