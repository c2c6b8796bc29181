package story

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

const redisPort = 6379

var (
	// The story leaves out the commands that only maintain a connection.
	redisGreetings = strings.Fields("AUTH CLIENT COMMAND HELLO PING")
	// redisPolls are the usual commands that change nothing.
	redisPolls = strings.Fields("EXISTS GET HGET HGETALL LLEN LRANGE MGET SCAN SMEMBERS TTL XREAD ZRANGE ZRANGEBYSCORE")
)

const unanswered = arrow + "no reply"

type redisConnection struct {
	commands, replies []byte // not yet read
	pending           []*Call
}

func (l *Log) readRedisCommands(h *sim.Host, c *connection, server string, data []byte) {
	r := &c.redis
	r.commands = append(r.commands, data...)
	for {
		text, rest, ok := readRESP(r.commands, 0)
		if !ok {
			return
		}
		r.commands = rest
		name, arguments, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"), " ")
		name = strings.ToUpper(name)
		call := &Call{Kind: command, From: h.Name(), To: server, Cause: c.cause, Changes: !slices.Contains(redisPolls, name)}
		call.Text = Shorten(strings.TrimSpace(name+" "+arguments), 120) + unanswered
		r.pending = append(r.pending, call)
		if !slices.Contains(redisGreetings, name) {
			l.Add(h.World(), call)
		}
	}
}

// readRedisReplies moves each command to the time of its reply, so that the story has the order in
// which the server has seen them.
func (l *Log) readRedisReplies(h *sim.Host, r *redisConnection, data []byte) {
	r.replies = append(r.replies, data...)
	for {
		text, rest, ok := readRESP(r.replies, 0)
		if !ok {
			return
		}
		isPush := r.replies[0] == '>'
		r.replies = rest
		if len(r.pending) == 0 || isPush && !strings.Contains(r.pending[0].Text, "SUBSCRIBE") {
			continue
		}
		call := r.pending[0]
		r.pending = r.pending[1:]
		call.At, call.Text = h.World().Now(), strings.TrimSuffix(call.Text, unanswered)+arrow+Shorten(text, 80)
	}
}

// readRESP describes the first value in data. ok is false unless that is complete and valid.
func readRESP(data []byte, depth int) (text string, rest []byte, ok bool) {
	const deepest = 32
	line, rest, found := bytes.Cut(data, []byte("\r\n"))
	if !found || len(line) == 0 || depth > deepest {
		return "", nil, false
	}
	kind, text := line[0], string(line[1:])
	switch kind {
	case '+', ':', ',', '#', '(':
		return text, rest, true
	case '-':
		return "error " + text, rest, true
	case '_':
		return "nil", rest, true
	}
	size, err := strconv.Atoi(text)
	switch {
	case err != nil || size > len(rest):
		return "", nil, false
	case size < 0:
		return "nil", rest, true
	case kind == '$' || kind == '=' || kind == '!':
		text = Shorten(string(rest[:size]), 48)
		if text == "" || strings.Contains(text, " ") {
			text = `"` + text + `"`
		}
		rest, ok = bytes.CutPrefix(rest[size:], []byte("\r\n"))
		return text, rest, ok
	case kind == '%':
		size *= 2
	}
	var elements []string
	for range size {
		if text, rest, ok = readRESP(rest, depth+1); !ok {
			return "", nil, false
		}
		elements = append(elements, text)
	}
	return "[" + strings.Join(elements, " ") + "]", rest, true
}
