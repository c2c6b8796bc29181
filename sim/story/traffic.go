package story

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// A Write is what one end of a connection has sent with one system call.
type Write struct {
	At      time.Duration
	IsReply bool // the server has sent it
	Size    int
	// Data is nil once the log has no room left.
	Data []byte
}

// An Exchange is a call that was read from the wire, or a further message in the stream of one.
type Exchange struct {
	At time.Duration
	// Name is a method of gRPC, or the method and the URI of an HTTP request.
	Name string
	Body []byte
	// IsFurther is set for a further message, which has no reply, and IsReply if the server has sent it.
	IsFurther, IsReply bool
	// End is when the call has got Reply or Status, or 0. Status is empty for a success of gRPC.
	End       time.Duration
	Reply     []byte
	Status    string
	HasFailed bool
}

// A wireCall is an exchange between two hosts.
type wireCall struct {
	Exchange
	*connection
}

// addTraffic adds the rows for what the hosts have sent each other, unless the log has it as calls.
func (s *Story) addTraffic() {
	requested, isReported := map[[2]string]bool{}, map[netip.AddrPort]bool{}
	for _, c := range s.Calls.calls {
		requested[[2]string{c.From, c.exchange.target}] = true
	}
	for _, c := range s.Calls.flows {
		isReported[c.address] = isReported[c.address] || c.isReported
	}
	var calls []wireCall
	var opaque []*connection
	for _, c := range s.Calls.flows {
		if c.isReported || c.client == c.server {
			continue
		}
		var exchanges []Exchange
		if s.Calls.Decode != nil {
			exchanges = s.Calls.Decode(c.writes)
		}
		for _, e := range exchanges {
			if e.At <= s.horizon && !requested[[2]string{c.client, e.Name}] {
				calls = append(calls, wireCall{e, c})
			}
		}
		isInHistory := len(s.Requests) > 0 && s.isOfTest(c.client) || c.client == s.Preparer
		if exchanges == nil && !isReported[c.address] && !isInHistory {
			opaque = append(opaque, c)
		}
	}
	slices.SortStableFunc(calls, func(a, b wireCall) int { return cmp.Compare(a.At, b.At) })
	s.addWireCalls(calls)
	s.addSizes(opaque)
}

// phaseAt counts the faults that have struck until a time.
func (s *Story) phaseAt(at time.Duration) int {
	phase, _ := slices.BinarySearch(s.faults, at+1)
	return phase
}

// addWireCalls adds a row for each call, and folds the repeated ones as it does messages.
func (s *Story) addWireCalls(calls []wireCall) {
	steps, items := make([]view.Step, len(calls)), make([]*item, len(calls))
	for i, c := range calls {
		step := s.stepOf(c)
		steps[i], items[i] = step, &item{
			at: c.At, link: s.linkOfCall(c), phase: s.phaseAt(c.At),
			series: fmt.Sprintln(step.From, step.To, c.Name), content: step.Text + arrow + step.Result,
		}
	}
	foldRepeats(items)
	demoteRoutine(items)
	for i, it := range items {
		if it.isFolded {
			continue
		}
		const prompt = 20 * time.Millisecond
		c, step := calls[i], steps[i]
		if c.End-c.At > prompt {
			step.Result += fmt.Sprint(", at ", c.End)
		}
		switch {
		case it.remark == "":
		case c.IsFurther:
			step.Text += " (" + it.remark + ")"
		default:
			step.Result += " (" + it.remark + ")"
		}
		r := messageRow(step, it.link)
		r.Kind = c.Name
		s.rows, s.hasTraffic = append(s.rows, r), true
	}
}

func (s *Story) stepOf(c wireCall) view.Step {
	step := view.Step{Time: c.At, From: c.client, To: c.server, Text: Shorten(c.Name+s.describeBody(c.Body), width), IsReply: c.IsReply}
	if c.IsReply {
		step.From, step.To = c.server, c.client
	}
	switch {
	case c.IsFurther:
	case c.End == 0:
		step.Result = "no reply"
	default:
		step.Result = cmp.Or(Shorten(strings.TrimSpace(c.Status+s.describeBody(c.Reply)), width/2), "{}")
	}
	return step
}

// describeBody formats a body after a space, unless it is empty.
func (s *Story) describeBody(body []byte) string {
	if len(body) == 0 {
		return ""
	}
	if _, isProtobuf := readProtobuf(body, 0); isProtobuf && !isText(body) {
		s.explain("{1:3 2:1} is a message in protobuf, by the numbers of its fields. Those that are zero are missing.")
	}
	return " " + payloadFormat{isProtobuf: true}.value(body)
}

// linkOfCall prefers the calls that carry an operation, and then those that have failed.
func (s *Story) linkOfCall(c wireCall) timeline.Link {
	link := timeline.Earlier
	if c.HasFailed {
		link = timeline.Indirect
	}
	for _, o := range s.operations {
		if (o.conflicts || s.isShrunk()) && o.Call <= c.At && (o.isIn(c.Body) || o.isIn(c.Reply)) {
			link = max(link, o.link())
		}
	}
	return link
}

// addSizes adds a row for what a host has exchanged with a port of another between two faults.
func (s *Story) addSizes(connections []*connection) {
	type part struct {
		*connection
		Write
	}
	var parts []part
	for _, c := range connections {
		for _, w := range c.writes {
			if w.At <= s.horizon {
				parts = append(parts, part{c, w})
			}
		}
	}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(a.At, b.At) })
	for _, group := range groupBy(parts, func(p part) string { return fmt.Sprintln(p.client, p.address, p.isDatagrams, s.phaseAt(p.At)) }) {
		first, used, sizes := group[0], map[*connection]bool{}, map[bool]int{}
		for _, p := range group {
			used[p.connection] = true
			sizes[p.IsReply] += p.Size
		}
		text := fmt.Sprintf("%d bytes to port %d", sizes[false], first.address.Port())
		if first.isDatagrams {
			text += " in " + count(len(group), "datagram")
		} else {
			text += fmt.Sprintf(", and %d back, over %s", sizes[true], count(len(used), "connection"))
		}
		if last := group[len(group)-1]; last.At > first.At {
			text += fmt.Sprint(", until ", last.At)
		}
		r := messageRow(view.Step{Time: first.At, From: first.client, To: first.server, Text: text}, timeline.Unlinked)
		r.Kind = "sizes of other traffic"
		s.rows = append(s.rows, r)
	}
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
