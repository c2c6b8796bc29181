package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// maxOperators is how many operators may share the commands of a line.
const maxOperators = 250

// An event is a line that begins with a time.
type event struct {
	line int
	// The seed draws the start from earliest to latest.
	earliest, latest time.Duration
	// The line is played times times, once every so often.
	times int
	every time.Duration
	// oneByOne, if not 0, is the time from one of the hosts to the next.
	oneByOne     time.Duration
	hosts, peers target
	// fault has no kind if the line is a command, and no time or hosts.
	fault sim.Fault
	// down is how long a shutdown keeps a node down, or 0 for the default.
	down time.Duration
	// command returns what the operator sends for a host: a node, and a command to it.
	command func(host string) []string
	// operators is how many operators take its hosts in turn. Each sends its commands one after
	// another. The first also injects the faults that name a role.
	operators int
	// input is set if the line is an input, as in a saved run.
	input *sim.Input
}

// parseStart parses "10s" or "10s..20s".
func parseStart(word string) (earliest, latest time.Duration, err error) {
	first, last, isRange := strings.Cut(word, "..")
	if earliest, err = parseTime(first); err != nil || !isRange {
		return earliest, earliest, err
	}
	if latest, err = parseTime(last); err == nil && latest < earliest {
		err = fmt.Errorf("%s ends before it begins", word)
	}
	return earliest, latest, err
}

// verbs returns the words that may follow a time.
func verbs() []string {
	names := []string{"shutdown", "migrate", "add-nodes", "command", "input"}
	for _, kind := range append(sim.FaultKinds(), sim.FaultPoint) {
		names = append(names, kind.String())
	}
	return names
}

// parseEvent parses a line that begins with a time.
func (f *File) parseEvent(l *line) (err error) {
	e := event{line: l.number, times: 1, operators: 1}
	if e.earliest, e.latest, err = parseStart(l.words[0]); err != nil {
		return err
	}
	if len(l.words) < 2 {
		return errors.New("a time needs something to happen, as in: 10s crash node-1")
	}
	switch verb, words := l.words[1], l.words[2:]; verb {
	case "input":
		err = f.parseInput(&e, l.text)
	case "command":
		err = f.parseCommand(&e, l.text)
	case "shutdown":
		err = f.parseShutdown(&e, words)
	case "migrate":
		err = f.parseMigrate(&e, words)
	case "add-nodes":
		e.hosts.choices = [][]string{l.added}
		if l.together {
			e.operators = min(len(l.added), maxOperators)
		}
		e.command = func(host string) []string {
			return []string{host, "CLUSTER", "MEET", "@primary-1", strconv.Itoa(cluster.ClientPort)}
		}
	default:
		if e.fault.Kind, err = sim.ParseFaultKind(verb); err != nil {
			return unknown("fault or action", verb, verbs())
		}
		err = f.parseFault(&e, words)
	}
	if err == nil && e.command != nil {
		err = e.checkRecipients()
	}
	f.events = append(f.events, e)
	return err
}

func (e *event) checkRecipients() error {
	for _, host := range slices.Concat(e.hosts.choices...) {
		if strings.HasPrefix(host, "client-") || strings.HasPrefix(host, "shard-") {
			return fmt.Errorf("a command goes to a node, not to %s", host)
		}
	}
	return nil
}

// parseAction parses the hosts of a line, its options for repeats, and further options.
func (f *File) parseAction(e *event, words []string, further ...option) error {
	if len(words) > 0 && !strings.Contains(words[0], "=") {
		words = append([]string{"hosts=" + words[0]}, words[1:]...)
	}
	named := 0
	hosts := func(parse func(string) (target, error)) func(string) error {
		return func(text string) error {
			named++
			return into(&e.hosts, parse)(text)
		}
	}
	err := parseOptions(words, append([]option{
		{"hosts", hosts(f.parseHosts)},
		{"zone", hosts(func(text string) (target, error) { return f.parseZones(text, e.fault.Kind.Network()) })},
		{"every", into(&e.every, parsePositiveTime)},
		{"times", into(&e.times, between(1, maxEvents))},
		{"one-by-one", into(&e.oneByOne, parsePositiveTime)},
	}, further...), nil, nil)
	switch {
	case err != nil:
		return err
	case named != 1 || e.hosts.most() == 0:
		return errors.New("the line must name either hosts, such as node-1, primary or all, or a zone, such as zone=a")
	case (e.every > 0) != (e.times > 1):
		return errors.New("every and times go together, as in: every=5s times=3")
	}
	return nil
}

// parseFault parses what follows the kind of a fault.
func (f *File) parseFault(e *event, words []string) error {
	kind := e.fault.Kind
	var fields []string // as in a saved run
	field := func(key string) option {
		return option{key, func(text string) (err error) {
			if key == "amount" {
				text, err = f.plainAmount(kind, text)
			}
			fields = append(fields, key+"="+text)
			return err
		}}
	}
	var lasts time.Duration
	options := []option{field("amount"), field("name")}
	if !kind.Instant() {
		options = append(options, option{"for", into(&lasts, parsePositiveTime)})
	}
	if kind.Network() {
		peers := func(parse func(string) (target, error)) func(string) error {
			return func(text string) error {
				if e.peers.choices != nil {
					return errors.New("the line has peers already")
				}
				return into(&e.peers, parse)(text)
			}
		}
		options = append(options, option{"peers", peers(f.parseHosts)},
			option{"peer-zone", peers(func(text string) (target, error) { return f.parseZones(text, true) })})
	}
	if err := f.parseAction(e, words, options...); err != nil {
		return err
	}
	fault, err := sim.ParseFault(fmt.Sprintf("0s %v hosts=node-1 %s", kind, strings.Join(fields, " ")))
	if err != nil {
		if !slices.ContainsFunc(fields, func(field string) bool { return keyOf(field) == "amount" }) {
			return fmt.Errorf("%v needs an amount, such as amount=%s", kind, exampleAmount(kind))
		}
		return errors.Unwrap(err) // without the line, which is not the user's
	}
	if fault.Amount == 0 && (kind == sim.FaultDrift || kind == sim.FaultWallJump) {
		f.warn(e.line, "%v has no effect without an amount", kind)
	}
	if fault.Amount > 0 && kind == sim.FaultCrash {
		f.warn(e.line, "the amount has no effect, because a node always crashes between its steps")
	}
	if kind == sim.FaultWipe && f.shape.members > 1 && f.config.Placement.Members == 0 {
		f.warn(e.line, "a wiped node returns as a spare: to get its place back it needs self-repair, "+
			"such as cluster-shards=%d cluster-replicas=%d", f.shape.shards, f.shape.members-1)
	}
	e.fault = fault
	e.fault.For = lasts
	return f.checkFault(e)
}

// plainAmount converts a percentage or a speed to the unit of a saved run.
func (f *File) plainAmount(kind sim.FaultKind, text string) (string, error) {
	switch {
	case kind.Chance():
		share, err := parseShare(text)
		return fmt.Sprint(share, "ppm"), err
	case kind == sim.FaultThrottle:
		speed, err := f.parseBandwidth(text)
		return fmt.Sprint(speed, "B/s"), err
	}
	return text, nil
}

func exampleAmount(kind sim.FaultKind) string {
	if kind.Chance() {
		return "5%"
	}
	examples := map[sim.FaultKind]string{
		sim.FaultThrottle: "2Mbit/s", sim.FaultDelay: "50ms", sim.FaultSlow: "1ms", sim.FaultMTU: "1400B",
	}
	return cmp.Or(examples[kind], "10x")
}

// checkFault returns an error if a fault would not be played as it is written.
func (f *File) checkFault(e *event) error {
	fault := e.fault
	isFixed := len(e.hosts.choices) == 1 && len(e.peers.choices) == 1
	if isFixed && len(e.peers.choices[0]) == 1 && slices.Equal(e.hosts.choices[0], e.peers.choices[0]) {
		return errors.New("the same host is on both sides")
	}
	fault.Hosts = slices.DeleteFunc(slices.Concat(e.hosts.choices...), func(host string) bool {
		return !strings.HasPrefix(host, "client-") && !strings.HasPrefix(host, "node-")
	})
	hasClient := slices.ContainsFunc(fault.Hosts, func(host string) bool { return strings.HasPrefix(host, "client-") })
	hasRole := e.hosts.hasRole || e.peers.hasRole
	stopsNodes := func(other event) bool { return other.fault.Kind.Down() || other.down > 0 }
	switch {
	case hasClient && (hasRole || !fault.Kind.Network() && fault.Kind != sim.FaultPause):
		return errors.New("a client can only be paused or have a network fault, and not in a line with a role")
	case !f.config.Tolerates(fault):
		return errors.New("these nodes have no data log, so they cannot stop: add the line: set cluster appendfsync=everysec")
	case fault.Kind == sim.FaultMove && len(f.config.Distances) > 0:
		return errors.New("a run with latencies between zones cannot have the fault move")
	case hasRole && (fault.Kind == sim.FaultMove || fault.Kind == sim.FaultWallJump):
		return fmt.Errorf("%v takes nodes or zones, but no role", fault.Kind)
	case hasRole && fault.Kind.Network() && e.hosts.most() > 1 && e.oneByOne == 0:
		return errors.New("a network fault with a role takes one host")
	case slices.ContainsFunc(slices.Concat(e.peers.choices...), func(peer string) bool { return strings.HasPrefix(peer, "shard-") }):
		return errors.New("a shard cannot be a peer: name it first, and the other side as peers")
	case fault.Kind == sim.FaultRestart && !slices.ContainsFunc(f.events, stopsNodes):
		return errors.New("restart only starts a node that an earlier line has stopped: to restart a running one, use shutdown or kill")
	}
	return nil
}

// parseShutdown parses "shutdown node-2 for=30s".
func (f *File) parseShutdown(e *event, words []string) error {
	err := f.parseAction(e, words, option{"for", into(&e.down, parsePositiveTime)})
	command := []string{"SHUTDOWN"}
	if e.down > 0 {
		command = append(command, "for="+e.down.String())
	}
	e.command = func(host string) []string { return append([]string{host}, command...) }
	return err
}

// parseMigrate parses "migrate slots=0-999 to=primary-2".
func (f *File) parseMigrate(e *event, words []string) error {
	var first, last int
	err := parseOptions(words, []option{
		{"to", into(&e.hosts, f.parseHosts)},
		{"slots", func(text string) (err error) {
			from, to, _ := strings.Cut(text, "-")
			if first, err = between(0, slots.Count-1)(from); err == nil {
				last, err = between(first, slots.Count-1)(cmp.Or(to, from))
			}
			return err
		}},
	}, nil, nil)
	if err == nil && (len(words) != 2 || e.hosts.most() != 1) {
		err = errors.New("migrate takes slots and one node, as in: migrate slots=0-999 to=primary-2")
	}
	e.command = func(host string) []string {
		from, to := strconv.Itoa(first), strconv.Itoa(last)
		return []string{"owner-" + from, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", from, to, "NODE", "#" + host}
	}
	return err
}

// parseCommand parses "10s command replica-1 CLUSTER FAILOVER", whose words may be quoted.
func (f *File) parseCommand(e *event, text string) error {
	_, rest, _ := strings.Cut(text, "command")
	in, err := sim.ParseInput("0s input operator-1 " + rest)
	if err != nil {
		return errors.Unwrap(err)
	}
	if len(in.Args) < 2 {
		return errors.New("command takes a node and a command, as in: 10s command replica-1 CLUSTER FAILOVER")
	}
	e.command = func(host string) []string { return append([]string{host}, in.Args[1:]...) }
	e.hosts, err = f.parseHosts(in.Args[0])
	return err
}

func (f *File) parseInput(e *event, text string) error {
	in, err := sim.ParseInput(text)
	if err != nil {
		return errors.Unwrap(err)
	}
	if number, isOperator := strings.CutPrefix(in.Host, "operator-"); isOperator {
		count, err := between(1, 255)(number)
		if err != nil {
			return err
		}
		f.config.Operators = max(f.config.Operators, count)
	} else if !slices.Contains(f.clientNames(), in.Host) {
		return fmt.Errorf("there is no client %q", in.Host)
	}
	e.input = &in
	f.origins[in.String()] = e.line
	return nil
}

// count returns how many faults and inputs the line can add to a plan.
func (e *event) count() int { return e.times * max(e.hosts.most(), 1) }

// lastStart returns the latest time at which the line can be played.
func (e *event) lastStart() time.Duration {
	return e.latest + time.Duration(e.times-1)*e.every + time.Duration(max(e.hosts.most()-1, 0))*e.oneByOne
}

func (e *event) needsOperator() bool { return e.command != nil || e.hosts.hasRole || e.peers.hasRole }

// draw adds the line to a plan.
func (e *event) draw(source *random.Stream, plan *sim.Plan) {
	if e.input != nil {
		plan.Inputs = append(plan.Inputs, *e.input)
		return
	}
	start := source.Duration(e.earliest, e.latest)
	for i := range e.times {
		at := start + time.Duration(i)*e.every
		hosts, peers := e.hosts.draw(source), e.peers.draw(source)
		if e.oneByOne == 0 {
			e.play(plan, at, hosts, peers)
			continue
		}
		for j, host := range hosts {
			e.play(plan, at+time.Duration(j)*e.oneByOne, []string{host}, peers)
		}
	}
}

func (e *event) play(plan *sim.Plan, at time.Duration, hosts, peers []string) {
	fault := e.fault
	fault.At, fault.Hosts, fault.Peers = at, hosts, peers
	if !e.needsOperator() {
		plan.Faults = append(plan.Faults, fault)
		return
	}
	if fault.Kind.Network() && len(peers) == 0 {
		fault.Peers = []string{"all"}
	}
	for i, host := range hosts {
		in := sim.Input{At: at, Host: "operator-" + strconv.Itoa(1+i%e.operators)}
		if e.command != nil {
			in.Args = e.command(host)
		} else {
			const afterHosts = 3 // the time, the kind and the hosts
			in.Args = append([]string{host, "FAULT", fault.Kind.String()}, strings.Fields(fault.String())[afterHosts:]...)
		}
		plan.Inputs = append(plan.Inputs, in)
	}
}
