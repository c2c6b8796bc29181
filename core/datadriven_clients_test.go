package core

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// noReply is the result for a connection on which nothing has arrived.
const noReply = "(nothing)"

// converse runs a line such as "n1:reader GET a". With several nodes, it stops at the first result
// that does not match.
func (r *testRunner) converse(line, want string, exchange func(c shardClient, commands string) string) (got string) {
	target, commands, _ := strings.Cut(line, " ")
	nodes, name, _ := strings.Cut(target, ":")
	for _, i := range r.indexes(nodes) {
		if commands == "" && name != "" && !slices.Contains(r.clients[r.group.nodes[i]], name) {
			r.t.Fatalf("the connection %q has not been used since the node started, so nothing can arrive", name)
		}
		if got = exchange(r.client(i, name), commands); !matchesResult(got, want) {
			break
		}
	}
	return got
}

func (r *testRunner) send(c shardClient, commands string) string {
	if commands != "" {
		c.h.send(c.id, strings.Join(r.requests(commands), ""))
	}
	return "OK"
}

func (r *testRunner) reject(c shardClient, commands string) string {
	c.h.reject(c.id, strings.Join(r.requests(commands), ""))
	return "OK"
}

// ask returns the replies that arrive while no time passes.
func (r *testRunner) ask(c shardClient, commands string) string {
	r.send(c, commands)
	r.settle()
	return r.read(c)
}

// askAtOnce delivers no message. It also checks the node's invariants.
func (r *testRunner) askAtOnce(c shardClient, commands string) string {
	r.send(c, commands)
	if err := c.h.node.Check(); err != nil {
		r.t.Fatal(err)
	}
	return r.read(c)
}

func (r *testRunner) await(c shardClient, commands string, limit time.Duration) string {
	expected := max(len(r.requests(commands)), 1)
	r.send(c, commands)
	r.settle()
	r.tickUntil(limit, func() bool {
		replies := formatReplies(c.h.replies[c.id])
		complete := len(replies) >= expected && !strings.HasSuffix(replies[len(replies)-1], " more)]")
		return complete || c.closed()
	})
	return r.askAtOnce(c, "")
}

func (r *testRunner) retry(c shardClient, commands, want string) string {
	got := r.ask(c, commands)
	for try := 1; try < 200 && !matchesResult(got, want); try++ {
		if _, err := strconv.Atoi(got); err == nil && strings.HasPrefix(commands, "INCR ") {
			break // or it would reach any number
		}
		r.pass(50*time.Millisecond, 50*time.Millisecond)
		if got == noReply {
			got = r.read(c)
		} else {
			got = r.ask(c, commands)
		}
	}
	return got
}

// mustReply returns the result of a command, which must succeed. Two failures would compare equal.
func (r *testRunner) mustReply(line string) string {
	const want = "not -... && not (..."
	got := r.execute(line, want)
	if !matchesResult(got, want) {
		r.t.Fatalf("the command gives %s", got)
	}
	return got
}

// namedClient returns a connection, which need not be open. The one without a name has the ID 0.
func (r *testRunner) namedClient(i int, name string) shardClient {
	h := r.group.nodes[i]
	if name != "" && !slices.Contains(r.clients[h], name) {
		r.clients[h] = append(r.clients[h], name)
	}
	return shardClient{h, ClientID(slices.Index(r.clients[h], name) + 1)}
}

// client opens a connection at its first use, and again after the test has closed it.
func (r *testRunner) client(i int, name string) shardClient {
	c := r.namedClient(i, name)
	if c.h.node.clients.Get(c.id) == nil && !c.closed() {
		c.h.open(c.id)
	}
	return c
}

func (r *testRunner) changeConnection(verb string, words []string) {
	node, name, _ := strings.Cut(words[0], ":")
	switch c := r.namedClient(r.index(node), name); verb {
	case "close":
		c.h.step(&ClientClosed{Client: c.id})
	case "half-close":
		c.h.step(&ClientInputEnded{Client: c.id})
	case "relay":
		next := r.namedClient(r.index(words[2]), name)
		next.h.step(&ClientOpened{Client: next.id, PrimaryPort: true, Session: c.giveBack()})
	case "connect":
		sentinelPort := netip.AddrPortFrom(c.h.address.Addr(), c.h.node.options.SentinelPort)
		event := named(r, "kind of connection", map[string]ClientOpened{
			"": {}, "primary-port": {PrimaryPort: true}, "sentinel-port": {Local: sentinelPort}, "tls": {TLS: true},
			"trusted": {Trusted: true}, "ipv6": {Remote: netip.MustParseAddrPort("[2001:db8::9]:5000")},
		}, strings.Join(words[1:], " "))
		event.Client = c.id
		c.h.step(&event)
	}
}

var (
	commandWord = regexp.MustCompile(`"(\\.|[^"\\])*"|,|[^ ,]+`)
	nodeWord    = regexp.MustCompile(`^n\d+$`)
	slotWord    = regexp.MustCompile(`^\{\d+\}`)
	longWord    = regexp.MustCompile(`^\w\*\d+$`)
)

// requests encodes commands that are separated by commas.
func (r *testRunner) requests(commands string) (requests []string) {
	for _, words := range r.commands(commands) {
		requests = append(requests, request(words...))
	}
	return requests
}

// commands returns the arguments of commands that are separated by commas.
func (r *testRunner) commands(text string) (commands [][]string) {
	if text == "" {
		return nil
	}
	var words []string
	previous := ""
	for _, word := range commandWord.FindAllString(text+",", -1) {
		switch {
		case word == ",":
			commands = append(commands, words)
			words = nil
		case word[0] == '"':
			words = append(words, splitWords(r.t, word)...)
		case nodeWord.MatchString(word) && (previous == "MIGRATE" || previous == "MEET"):
			words = append(words, strings.Split(r.address(word), ":")...)
		case nodeWord.MatchString(word):
			words = append(words, r.id(word).String())
		case slotWord.MatchString(word):
			name := slotWord.FindString(word)
			tag := slotKey(r.number(strings.Trim(name, "{}")))
			r.slotKeys[tag] = name
			words = append(words, tag+word[len(name):])
		case longWord.MatchString(word):
			words = append(words, strings.Repeat(word[:1], r.number(word[2:])))
		default:
			words = append(words, word)
		}
		previous = word
	}
	return commands
}

// address returns where a node has first listened for clients.
func (r *testRunner) address(name string) string {
	return clientAddress(r.busOf(r.index(name))).String()
}

// clientAddress returns the address for clients that belongs to a bus address.
func clientAddress(bus netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(bus.Addr(), bus.Port()-10000)
}

// read returns what has arrived on a connection since the last read.
func (r *testRunner) read(c shardClient) string {
	replies := formatReplies(c.h.take(c.id))
	if c.closed() {
		replies = append(replies, "(closed)")
	}
	return r.abbreviate(cmp.Or(strings.Join(replies, ", "), noReply))
}

// abbreviate replaces addresses, node IDs and hash tags by the names that the test uses.
func (r *testRunner) abbreviate(text string) string {
	if text == "OK" {
		return text
	}
	for i := range max(r.size, 2) { // the layout "half" has an absent n2
		name := fmt.Sprint("n", i+1)
		text = strings.ReplaceAll(text, r.address(name), name)
		if i < r.size {
			text = strings.ReplaceAll(text, r.id(name).String(), "<"+name+">")
		}
	}
	for tag, name := range r.slotKeys {
		text = strings.ReplaceAll(text, tag, name)
	}
	return strings.ReplaceAll(text, "...", "…") // in a pattern, three dots match any text
}

// formatReplies writes RESP for a reader. Unlike resp.ReadValue, it tells the three nulls apart and
// accepts the beginning of an array.
func formatReplies(data string) (replies []string) {
	for data != "" {
		var reply string
		reply, data = formatReply(data)
		replies = append(replies, reply)
	}
	return replies
}

func formatReply(data string) (reply, rest string) {
	line, rest, whole := strings.Cut(data, "\r\n")
	if !whole {
		return "(malformed)", ""
	}
	if null, ok := map[string]string{"$-1": "nil", "*-1": "nil-array", "_": "null"}[line]; ok {
		return null, rest
	}
	size, _ := strconv.Atoi(line[1:])
	switch line[0] {
	case '+':
		if _, err := strconv.Atoi(line[1:]); err == nil { // or it would pass for an integer
			return line, rest
		}
		return line[1:], rest
	case ':':
		return line[1:], rest
	case '$', '=':
		text := rest[:size]
		if rest, whole = strings.CutPrefix(rest[size:], "\r\n"); !whole {
			return "(malformed)", ""
		}
		if size >= 100 && strings.Count(text, text[:1]) == size {
			return fmt.Sprint(text[:1], "*", size), rest
		}
		return strconv.Quote(text), rest
	case '*', '>', '~', '%':
		if line[0] == '%' {
			size *= 2
		}
		var elements []string
		for ; size > 0 && rest != ""; size-- {
			reply, rest = formatReply(rest)
			elements = append(elements, reply)
		}
		if size > 0 {
			elements = append(elements, fmt.Sprintf("(%d more)", size))
		}
		return strings.TrimPrefix(line[:1], "*") + "[" + strings.Join(elements, ", ") + "]", rest
	}
	return line, rest
}
