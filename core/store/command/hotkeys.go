package command

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

var hotKeysSpec = &Spec{
	Name: "hotkeys", Arity: -2,
	Group: "server", Since: "8.6.0", Summary: "Finds the keys that take the most time or traffic.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "hotkeys|start", Arity: -2, Flags: Admin | NoScript, Tips: []string{"request_policy:special"},
			Group: "server", Since: "8.6.0", Summary: "Starts tracking keys.", Complexity: "O(1)",
			Arguments: []Argument{
				{Name: "metrics", Type: Block, Token: "METRICS", Arguments: []Argument{
					{Name: "count", Type: IntegerArgument},
					{Name: "cpu", Type: TokenArgument, Token: "CPU", Optional: true}, {Name: "net", Type: TokenArgument, Token: "NET", Optional: true},
				}},
				{Name: "k", Type: IntegerArgument, Token: "COUNT", Optional: true},
				{Name: "seconds", Type: IntegerArgument, Token: "DURATION", Optional: true},
				{Name: "ratio", Type: IntegerArgument, Token: "SAMPLE", Optional: true},
				{Name: "slots", Type: Block, Token: "SLOTS", Optional: true, Arguments: []Argument{
					{Name: "count", Type: IntegerArgument}, {Name: "slot", Type: IntegerArgument, Multiple: true},
				}},
			},
			Run: hotKeysStart,
		},
		{
			Name: "hotkeys|stop", Arity: 2, Flags: Admin | NoScript, Tips: []string{"request_policy:special"},
			Group: "server", Since: "8.6.0", Summary: "Stops tracking keys, and keeps the results.", Complexity: "O(1)",
			Run: hotKeysStop,
		},
		{
			Name: "hotkeys|get", Arity: 2, Flags: Admin | NoScript,
			Tips:  []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
			Group: "server", Since: "8.6.0", Summary: "Returns the results of tracking.", Complexity: "O(K) in the keys returned",
			Run: hotKeysGet,
		},
		{
			Name: "hotkeys|reset", Arity: 2, Flags: Admin | NoScript, Tips: []string{"request_policy:special"},
			Group: "server", Since: "8.6.0", Summary: "Discards the results of tracking.", Complexity: "O(1)",
			Run: hotKeysReset,
		},
		helpSpec("hotkeys", "server", "8.6.1", 0),
	},
}

const (
	errTracking      Error = "ERR hotkey tracking session already in progress"
	errStillTracking Error = "ERR hotkey tracking session in progress, stop tracking first"
	errNoMetrics     Error = "ERR METRICS parameter is required"
	errMetricCount   Error = "ERR METRICS count must be > 0 and <= 2"
	errFewMetrics    Error = "ERR METRICS count does not match number of metric types provided"
	errMetric        Error = "ERR METRICS no valid metrics passed. Supported: CPU|NET"
	errFewSlots      Error = "ERR not enough slot numbers provided"
	errRepeatedSlot  Error = "ERR duplicate slot number"
)

// hotKeys is a tracking session.
type hotKeys struct {
	active bool
	// began and end are in Unix milliseconds. end is the deadline while the session is active.
	began, end int64
	// count is the number of keys to report. One in ratio commands is sampled, and seen counts
	// them.
	count, ratio, seen int64
	// selected are the slots to track. It is empty for all.
	selected slots.Set
	// byTime, in nanoseconds, and byBytes are nil if that metric is not tracked.
	byTime, byBytes *heavyKeys
	// The totals are of all commands, of those on the selected slots, and of the sampled ones.
	all, ofSlots, sampled load
}

// load is the time and the traffic of some commands.
type load struct {
	time  time.Duration
	bytes int64
}

func (l *load) add(time time.Duration, bytes int64) { l.time, l.bytes = l.time+time, l.bytes+bytes }

// activeAt ends the session if its time is up, and reports whether it is active. h may be nil.
func (h *hotKeys) activeAt(wall int64) bool {
	if h != nil && wall >= h.end {
		h.active = false
	}
	return h != nil && h.active
}

// record divides a command's time and traffic among its keys. The commands of a script are recorded
// in its place.
func (h *hotKeys) record(e *Execution, bytes int64) {
	if !h.activeAt(e.Wall) || e.Spec.Flags.Has(NoMandatoryKeys) {
		return
	}
	h.all.add(e.Duration, bytes)
	keys, _ := e.Spec.KeyPositions(e.Args)
	if keys.Count == 0 || e.Spec.Flags.Has(PubSub) || !h.selected.Empty() && !h.selected.Contains(slots.Of(e.Args[keys.First])) {
		return
	}
	h.ofSlots.add(e.Duration, bytes)
	if h.seen++; h.seen%h.ratio != 0 {
		return
	}
	h.sampled.add(e.Duration, bytes)
	for i := range keys.Count {
		h.byTime.add(e.Args[keys.At(i)], int64(e.Duration)/int64(keys.Count))
		h.byBytes.add(e.Args[keys.At(i)], bytes/int64(keys.Count))
	}
}

// parseMetrics parses METRICS, and returns the remaining arguments.
func (h *hotKeys) parseMetrics(args [][]byte) (rest [][]byte, err error) {
	if len(args) < 2 || !isWord(args[0], "metrics") {
		return nil, errNoMetrics
	}
	count, ok := keyspace.ParseInteger(args[1])
	if !ok || count < 1 || count > 2 {
		return nil, errMetricCount
	} else if count > int64(len(args)-2) {
		return nil, errFewMetrics
	}
	for _, word := range args[2 : 2+count] {
		metric, name := &h.byTime, "CPU"
		if isWord(word, "net") {
			metric, name = &h.byBytes, "NET"
		} else if !isWord(word, "cpu") {
			return nil, errMetric
		}
		if *metric != nil {
			return nil, Error("ERR METRICS " + name + " defined more than once!")
		}
		*metric = &heavyKeys{}
	}
	return args[2+count:], nil
}

// parse parses the arguments of HOTKEYS START.
func (h *hotKeys) parse(args [][]byte) error {
	args, err := h.parseMetrics(args)
	for err == nil && len(args) > 0 {
		if len(args) == 1 {
			return errSyntax
		}
		word := args[0]
		number, _ := keyspace.ParseInteger(args[1])
		within := func(most int64, otherwise Error) int64 {
			if number < 1 || number > most {
				err, number = otherwise, 0
			}
			return number
		}
		switch args = args[2:]; {
		case isWord(word, "count"):
			h.count = within(64, "ERR COUNT must be between 1 and 64")
		case isWord(word, "duration"):
			h.end = h.began + 1000*within(1_000_000, "ERR DURATION must be between 1 and 1000000")
		case isWord(word, "sample"):
			h.ratio = within(math.MaxInt32, "ERR SAMPLE ratio must be positive")
		case !isWord(word, "slots"):
			return errSyntax
		case within(slots.Count, "ERR SLOTS count must be between 1 and 16384") > int64(len(args)):
			return errFewSlots
		case err == nil:
			args, err = args[number:], h.parseSlots(args[:number])
		}
	}
	return err
}

func (h *hotKeys) parseSlots(args [][]byte) error {
	for _, arg := range args {
		slot, ok := parseSlot(arg)
		if !ok {
			return errBadSlot
		} else if h.selected.Contains(slot) {
			return errRepeatedSlot
		}
		h.selected.Add(slot)
	}
	return nil
}

func hotKeysStart(c *Context) {
	h := &hotKeys{active: true, began: c.Wall, end: math.MaxInt64, count: 10, ratio: 1}
	err := h.parse(c.Args[2:])
	if c.Statistics.hot.activeAt(c.Wall) {
		err = errTracking
	}
	if err != nil {
		c.fail(err)
		return
	}
	c.Statistics.hot = h
	c.ok()
}

func hotKeysStop(c *Context) {
	if h := c.Statistics.hot; h.activeAt(c.Wall) {
		h.active, h.end = false, c.Wall
		c.ok()
	} else {
		c.Reply.Null()
	}
}

func hotKeysReset(c *Context) {
	if c.Statistics.hot.activeAt(c.Wall) {
		c.fail(errStillTracking)
		return
	}
	c.Statistics.hot = nil
	c.ok()
}

// hotKeysTotal is a number in the reply of HOTKEYS GET.
type hotKeysTotal struct {
	name  string
	value int64
	shown bool
}

// totals returns the numbers of HOTKEYS GET that apply to the session.
func (h *hotKeys) totals(wall int64) (shown []hotKeysTotal) {
	selects := !h.selected.Empty()
	for _, total := range [...]hotKeysTotal{
		{"sampled-commands-selected-slots-us", h.sampled.time.Microseconds(), selects && h.ratio > 1},
		{"all-commands-selected-slots-us", h.ofSlots.time.Microseconds(), selects},
		{"all-commands-all-slots-us", h.all.time.Microseconds(), true},
		{"net-bytes-sampled-commands-selected-slots", h.sampled.bytes, selects && h.ratio > 1},
		{"net-bytes-all-commands-selected-slots", h.ofSlots.bytes, selects},
		{"net-bytes-all-commands-all-slots", h.all.bytes, true},
		{"collection-start-time-unix-ms", h.began, true},
		{"collection-duration-ms", max(min(wall, h.end)-h.began, 0), true},
		{"total-net-bytes", h.all.bytes, h.byBytes != nil},
	} {
		if total.shown {
			shown = append(shown, total)
		}
	}
	return shown
}

func hotKeysGet(c *Context) {
	h := c.Statistics.hot
	if h == nil {
		c.Reply.Null()
		return
	}
	totals, fields, selected := h.totals(c.Wall), 4, h.selected
	if h.byTime != nil && h.byBytes != nil {
		fields++
	}
	if view := c.Server.View(); selected.Empty() {
		shard, _ := view.State.ShardOf(view.Self)
		selected = view.State.SlotsOf(shard.ID)
	}
	c.Reply.Array(1)
	c.Reply.Map(fields + len(totals))
	c.Reply.BulkString("tracking-active")
	c.writeBit(h.activeAt(c.Wall))
	c.fieldInt("sample-ratio", int(h.ratio))
	c.Reply.BulkString("selected-slots")
	ranges := selected.Ranges()
	c.Reply.Array(len(ranges))
	for _, r := range ranges {
		ends := slices.Compact([]slots.Slot{r.First, r.Last})
		c.Reply.Array(len(ends))
		for _, slot := range ends {
			c.Reply.Int(int64(slot))
		}
	}
	for _, total := range totals {
		c.Reply.BulkString(total.name)
		c.Reply.Int(total.value)
	}
	c.writeHeavyKeys("by-cpu-time-us", h.byTime, int(h.count), int64(time.Microsecond))
	c.writeHeavyKeys("by-net-bytes", h.byBytes, int(h.count), 1)
}

// writeHeavyKeys writes a field with the heaviest keys and their weights, unless keys is nil.
func (c *Context) writeHeavyKeys(name string, keys *heavyKeys, count int, unit int64) {
	if keys == nil {
		return
	}
	heaviest := keys.heaviest(count)
	c.Reply.BulkString(name)
	c.Reply.Array(2 * len(heaviest))
	for _, key := range heaviest {
		c.Reply.BulkString(key.name)
		c.Reply.Int(key.weight / unit)
	}
}
