package embertest

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/view"
)

// request is one command that the application has sent, with its outcome. A client's retry is
// another request.
type request struct {
	view.Operation
	// name is the command's name in upper case.
	name string
	// host has sent the command to node. Both are host names.
	host, node string
	// failed is set if the reply was an error, and lost if the simulation has dropped it.
	failed, lost bool
}

// A request or reply is shown with at most shownWords words of shownBytes bytes each.
const (
	shownWords = 6
	shownBytes = 24
)

func newRequest(id int, host, node string, now time.Duration, args [][]byte) *request {
	r := &request{name: strings.ToUpper(string(args[0])), host: host, node: node}
	words := []string{quote([]byte(r.name))}
	for _, arg := range args[1:min(len(args), shownWords)] {
		words = append(words, quote(arg))
	}
	if len(args) > shownWords {
		words = append(words, "…")
	}
	r.Operation = view.Operation{ID: id, Call: now, Request: strings.Join(words, " "), Reply: "no reply yet"}
	return r
}

func (r *request) end(now time.Duration, outcome view.Outcome, reply string) {
	r.Return, r.Outcome, r.Reply = now, outcome, reply
}

// failedWith reports whether the reply was an error with the given code.
func (r *request) failedWith(code string) bool {
	return r.failed && strings.HasPrefix(r.Reply, code+" ")
}

// housekeeping reports whether a client library sends the command on its own.
func (r *request) housekeeping() bool {
	return slices.Contains([]string{"ASKING", "AUTH", "CLIENT", "CLUSTER", "COMMAND", "HELLO", "INFO", "PING", "READONLY", "SELECT"}, r.name)
}

// answeredBy reports whether a value is the reply to r, the oldest pending request of a connection.
// Otherwise it is a message, or confirms a further channel of a subscription. In RESP2 those are
// ordinary arrays, which can arrive only if the connection has subscribed.
func (r *request) answeredBy(v *resp.Value, subscribed bool) bool {
	kind := ""
	if len(v.Array) > 0 {
		kind = strings.ToUpper(string(v.Array[0].Str[:min(len(v.Array[0].Str), shownBytes)]))
	}
	isMessage := kind == "MESSAGE" || kind == "PMESSAGE" || kind == "SMESSAGE"
	if v.Kind == resp.KindPush || subscribed && (isMessage || isSubscription(kind)) {
		return kind == r.name
	}
	return true
}

// isSubscription reports whether a command subscribes or unsubscribes.
func isSubscription(name string) bool { return strings.HasSuffix(name, "SUBSCRIBE") }

// changesReplyMode reports whether commands may no longer get exactly one reply after this one.
func changesReplyMode(args [][]byte) bool {
	is := func(i int, word string) bool { return i < len(args) && bytes.EqualFold(args[i], []byte(word)) }
	return is(0, "MONITOR") || is(0, "SYNC") || is(0, "PSYNC") || is(0, "CLIENT") && is(1, "REPLY")
}

func describeReply(v *resp.Value) string {
	switch v.Kind {
	case resp.KindNull:
		return "nil"
	case resp.KindError:
		return string(v.Str[:min(len(v.Str), 3*shownBytes)])
	case resp.KindInteger, resp.KindBool:
		return strconv.FormatInt(v.Int, 10)
	case resp.KindArray, resp.KindMap, resp.KindSet, resp.KindPush:
		var words []string
		for i := range min(len(v.Array), shownWords) {
			if element := &v.Array[i]; len(element.Array) > 0 {
				words = append(words, "[…]")
			} else {
				words = append(words, describeReply(element))
			}
		}
		if len(v.Array) > shownWords {
			words = append(words, "…")
		}
		return "[" + strings.Join(words, " ") + "]"
	}
	return quote(v.Str)
}

// quote shortens a word, and quotes it unless it is plain text.
func quote(word []byte) string {
	text := string(word[:min(len(word), shownBytes)])
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		text = strconv.Quote(text)
	}
	if len(word) > shownBytes {
		text += "…"
	}
	return text
}
