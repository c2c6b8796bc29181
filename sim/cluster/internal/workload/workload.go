package workload

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
)

// Workload describes the operations that clients send.
type Workload struct {
	// Strings, Counters and Tags are the numbers of keys of each kind. They are small, so that
	// operations conflict. A tag has several keys with the same hash tag, and each counter comes
	// with a bitmap.
	Strings, Counters, Tags int
	// Crowd is the number of keys that FamilyCrowd puts in one slot. It is large, so that the
	// slot's hash table grows and shrinks.
	Crowd int
	// Cache gives those keys a TTL, unless PERSIST removes it.
	Cache bool
	// Largest limits the values of FamilyLarge, in bytes. 0 means no further limit.
	Largest int
	// Pause is the mean time between two operations of one client.
	Pause time.Duration
	// Burst is the most operations that a client starts at one instant. Pause is kept on average. 0
	// means 1.
	Burst int
	// Readers is the number of clients, counted from the last, that only read. They can detect
	// stale reads from a deposed primary, where a writing client would be blocked.
	Readers int
	// Weights has the relative frequency of each Family.
	Weights [FamilyCount]int
	// Extras has the relative frequencies of further families.
	Extras Extras
	// Narrow favours a few commands of each family, which the seed chooses. If Largest is set, it
	// also lets clients use large values as often as their weight says.
	Narrow bool
	// Wide makes composed operations use all types, and favours several keys and long values.
	Wide bool
}

// Family is a group of commands with a common weight.
type Family uint8

// The command families.
const (
	FamilyGet Family = iota
	FamilySet
	FamilySetOptions
	FamilyDelete
	FamilyAppend
	FamilyCounter
	FamilyMulti
	FamilyExpiry
	FamilyInspect
	FamilyRename
	FamilyBits
	FamilyTransaction
	FamilyWatch
	FamilyCrossSlot
	FamilyHalf
	FamilyScan
	FamilyCrowd
	FamilyLarge
	FamilySeveralSlots
	FamilyPurge
	FamilyCache
	FamilyChannels
	FamilyPause
	FamilyProposal
	FamilyQuit
	FamilyFlush
	FamilyCollections
	FamilyWaiting
	FamilyStreams
	// FamilySettings changes the data log's settings. It requires nodes that start with a data log,
	// so Random never enables it.
	FamilySettings
	// FamilyCount is the number of families.
	FamilyCount
)

// Default returns a mix of nearly all families.
func Default() Workload {
	w := Workload{Strings: 8, Counters: 4, Tags: 3, Pause: 40 * time.Millisecond}
	for family := range w.Weights {
		w.Weights[family] = 10
	}
	for family := FamilyRename; family < FamilyCount; family++ {
		w.Weights[family] = 5
	}
	w.Weights[FamilyCrowd] = 0
	w.Weights[FamilyPurge] = 0
	w.Weights[FamilyProposal] = 0
	w.Weights[FamilySettings] = 0
	w.Weights[FamilyGet] = 40
	w.Weights[FamilySet] = 30
	w.Weights[FamilyCrossSlot] = 2
	w.Weights[FamilyHalf] = 1
	w.Weights[FamilyScan] = 2
	w.Weights[FamilySeveralSlots] = 2
	w.Weights[FamilyChannels] = 3
	return w
}

// Random returns a workload with random families, weights and numbers of keys.
func Random(source *random.Stream) Workload {
	w := Workload{
		Strings:  1 + source.IntN(16),
		Counters: 1 + source.IntN(6),
		Tags:     1 + source.IntN(4),
		Pause:    source.Duration(10*time.Millisecond, 80*time.Millisecond),
	}
	for family := range FamilySettings {
		most := 30
		switch {
		case family == FamilyHalf || family == FamilyScan: // these cost as much as many other operations
			most = 2
		case family >= FamilyRename: // these cost as much as several other operations
			most = 8
		}
		if source.Chance(random.Million / 2) {
			w.Weights[family] = 1 + source.IntN(most)
		}
	}
	if w.Weights[FamilyCrowd] > 0 {
		w.Crowd = 10 + source.IntN(1500)
		w.Weights[FamilyCrowd] += source.IntN(200)
	} else {
		w.Weights[FamilyPurge] = 0
	}
	// Every workload needs some reads and writes, or its history checks nothing.
	w.Weights[FamilyGet] += 10
	w.Weights[FamilySet] += 5
	return w
}

// Draw returns the inputs of the given number of clients, from the start of the run to until.
func (w *Workload) Draw(source *random.Stream, clients int, until time.Duration) []sim.Input {
	expected := clients * int(until/max(w.Pause, time.Millisecond))
	inputs := make([]sim.Input, 0, expected+expected/16)
	families := w.families()
	grammar := compose.New(source)
	grammar.Standalone = w.Extras.Databases > 0
	grammar.Largest = w.Largest
	if w.Narrow {
		grammar.Narrow()
	}
	if w.Wide {
		grammar.Widen()
	}
	favoured := map[string]bool{}
	for client := range clients {
		if client == clients-w.Readers {
			families = []Family{FamilyGet}
		}
		d := drawer{workload: w, families: families, source: source, grammar: grammar, client: client + 1, favoured: favoured}
		// some programs send one command and quit, while the nodes are still starting
		if w.Weights[FamilyQuit] > 0 {
			d.next = d.quitTask()
		}
		host := ClientName(client + 1)
		if w.Weights[FamilyChannels] > 0 {
			inputs = append(inputs, sim.Input{At: source.Duration(0, until/10), Host: host, Args: d.listenTask(until)})
		}
		for at := source.Exponential(w.Pause); at < until; {
			d.at = at
			burst := 1
			if w.Burst > 1 {
				burst += source.IntN(w.Burst)
			}
			for range burst {
				inputs = append(inputs, sim.Input{At: at, Host: host, Args: d.operation()})
				if d.observer != nil {
					observer := ClientName((client+clients-1)%clients + 1)
					inputs = append(inputs, sim.Input{At: d.observeAt, Host: observer, Args: d.observer})
					d.observer = nil
				}
				if d.concurrent != nil {
					// The shorter delay is less than a commit takes.
					mean := Choose(source, []time.Duration{time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond})
					delay := source.Exponential(mean)
					other := sim.Input{At: at + delay, Host: ClientName((client+1)%clients + 1), Args: d.concurrent}
					inputs = append(inputs, other)
					d.concurrent = nil
				}
			}
			at += source.Exponential(w.Pause * time.Duration(burst))
		}
	}
	return inputs
}

// Slots returns the slots that operations may use: those with a single key, and those that a hash
// tag shares among several.
func (w *Workload) Slots() (single, shared []slots.Slot) {
	for number := range w.Strings {
		single = append(single, slots.Of([]byte(stringKeys.name(number))))
	}
	for number := range w.Counters {
		single = append(single, slots.Of([]byte(counterKeys.name(number))), slots.Of([]byte(bitmapKeys.name(number))))
	}
	for number := range w.Tags {
		shared = append(shared, slots.Of([]byte(tagOf(number).key("a"))))
	}
	if w.Crowd > 0 {
		shared = append(shared, slots.Of([]byte(crowdKeys.name(0))))
	}
	return single, shared
}

// drawer draws the operations of one client.
type drawer struct {
	workload   *Workload
	families   []Family // each family repeated according to its weight
	source     *random.Stream
	grammar    *compose.Grammar
	client     int // the client's number
	values     int // counts the unique values drawn
	at         time.Duration
	due        [allFamilies]time.Duration // earliest time for the next draw of a rare family
	next       []string                   // the operation that must follow the last one, if any
	concurrent []string                   // another client's concurrent operation, if any
	observer   []string                   // another client's InputObserve or InputAwait, if any
	observeAt  time.Duration
	favoured   map[string]bool // by all clients, if the workload is Narrow
}

// rarities has the mean time between a client's draws of families that block other clients or are
// expensive. By weight alone they would crowd out everything else. A draw that comes too early
// becomes a GET.
var rarities = [allFamilies]time.Duration{
	FamilyLarge: 2 * time.Second, FamilyPurge: 20 * time.Second, FamilyCache: 10 * time.Second, FamilyPause: 5 * time.Second,
	FamilyProposal: 2 * time.Second, FamilyQuit: 5 * time.Second, FamilyFlush: 20 * time.Second, FamilySettings: 20 * time.Second,
	familyLargeMessages: 2 * time.Second,
}

func (d *drawer) operation() []string {
	if next := d.next; next != nil {
		d.next = nil
		return next
	}
	family := Choose(d.source, d.families)
	unlimited := family == FamilyLarge && d.workload.Narrow && d.workload.Largest > 0
	if pause := rarities[family]; pause > 0 && !unlimited {
		if d.at < d.due[family] {
			return []string{"GET", d.str()}
		}
		// flush again when only some keys are back
		if family == FamilyFlush && d.source.Chance(random.Million/2) {
			pause = time.Second
		}
		d.due[family] = d.at + d.source.Exponential(pause)
	}
	return draws[family](d)
}

// draws has the function that draws an input of each family.
var draws = [allFamilies]func(*drawer) []string{
	FamilyGet:           func(d *drawer) []string { return []string{"GET", d.str()} },
	FamilySet:           func(d *drawer) []string { return []string{"SET", d.str(), d.value()} },
	FamilySetOptions:    (*drawer).setWithOptions,
	FamilyDelete:        func(d *drawer) []string { return []string{Choose(d.source, []string{"DEL", "GETDEL"}), d.str()} },
	FamilyAppend:        (*drawer).appendOperation,
	FamilyCounter:       (*drawer).counterOperation,
	FamilyMulti:         onTag((*drawer).multiOperation),
	FamilyExpiry:        (*drawer).expiryOperation,
	FamilyInspect:       (*drawer).inspection,
	FamilyRename:        onTag((*drawer).renameOperation),
	FamilyBits:          (*drawer).bitOperation,
	FamilyTransaction:   onTag((*drawer).transaction),
	FamilyWatch:         onTag((*drawer).watchingTransaction),
	FamilyCrossSlot:     (*drawer).crossSlotOperation,
	FamilyHalf:          func(d *drawer) []string { return []string{InputHalfCommand, strconv.Itoa(1 + d.source.IntN(20_000))} },
	FamilyScan:          (*drawer).scan,
	FamilyCrowd:         (*drawer).crowdOperation,
	FamilyLarge:         (*drawer).largeOperation,
	FamilySeveralSlots:  (*drawer).transactionOverSlots,
	FamilyPurge:         (*drawer).purgeTask,
	FamilyCache:         onTag((*drawer).cacheTask),
	FamilyChannels:      (*drawer).channelTask,
	FamilyPause:         (*drawer).pauseTask,
	FamilyProposal:      func(*drawer) []string { return []string{"CLUSTER", "BUMPEPOCH"} },
	FamilyQuit:          (*drawer).quitTask,
	FamilyFlush:         onTag((*drawer).flushTask),
	FamilyCollections:   onTag((*drawer).collectionOperation),
	FamilyWaiting:       onTag((*drawer).waitingOperation),
	FamilyStreams:       onTag((*drawer).streamOperation),
	FamilySettings:      (*drawer).settingTask,
	familyRearrange:     onTag((*drawer).rearrangement),
	familyFieldExpiry:   onTag((*drawer).fieldExpiry),
	familyReplicaReads:  onTag((*drawer).replicaReads),
	familyKeyless:       onTag((*drawer).keylessRead),
	familyLargeMessages: (*drawer).largeMessage,
	familyConditional:   onTag((*drawer).conditionalOperation),
	familyReferences:    onTag((*drawer).referenceOperation),
	familyDatabases:     (*drawer).databaseTask,
	familyComposed:      (*drawer).composedOperation,
}

// onTag returns a function that draws a tag, and then an input on its keys.
func onTag(draw func(*drawer, tag) []string) func(*drawer) []string {
	return func(d *drawer) []string { return draw(d, d.tag()) }
}

// command draws one of a family's commands. A narrow workload favours a third of all commands, and
// draws another one only if several attempts have found none of those.
func (d *drawer) command(names []string) string {
	for attempt := 1; ; attempt++ {
		name := Choose(d.source, names)
		if !d.workload.Narrow || attempt == 6 {
			return name
		}
		if _, decided := d.favoured[name]; !decided {
			d.favoured[name] = d.source.Chance(random.Million / 3)
		}
		if d.favoured[name] {
			return name
		}
	}
}

// families returns each family repeated according to its weight.
func (w *Workload) families() []Family {
	var all []Family
	for family, weight := range slices.Concat(w.Weights[:], w.Extras.weights()) {
		for range weight {
			all = append(all, Family(family))
		}
	}
	return all
}

func (d *drawer) setWithOptions() []string {
	options := [][]string{{"NX"}, {"XX"}, {"GET"}, {"KEEPTTL"}, {"XX", "GET"}, {"NX", "GET"}}
	return append([]string{"SET", d.str(), d.value()}, Choose(d.source, options)...)
}

func (d *drawer) appendOperation() []string {
	if d.source.Chance(random.Million / 3) {
		return []string{"STRLEN", d.str()}
	}
	return []string{"APPEND", d.str(), d.value()}
}

func (d *drawer) counterOperation() []string {
	key := d.counter()
	switch name := d.command([]string{"INCR", "DECR", "INCRBY", "DECRBY", "GET"}); name {
	case "INCRBY", "DECRBY":
		return []string{name, key, strconv.Itoa(d.source.IntN(100) - 50)}
	default:
		return []string{name, key}
	}
}

// multiOperation draws a command on several keys of one slot.
func (d *drawer) multiOperation(t tag) []string {
	key := t.key
	switch d.command([]string{"MSET", "MGET", "MGET", "DEL", "EXISTS", "SET", "BITOP"}) {
	case "BITOP":
		return d.joinBits(t)
	case "MSET":
		return []string{"MSET", key("a"), d.value(), key("b"), d.value()}
	case "DEL":
		if d.source.Chance(random.Million / 2) {
			// empty the slot, possibly just before a node examines it
			return []string{"DEL", key("a"), key("b"), key("c")}
		}
		return []string{"DEL", key("a"), key("b")}
	case "EXISTS":
		return []string{"EXISTS", key("a"), key("b"), key("c")}
	case "SET":
		return []string{"SET", d.anyKey(t), d.value()}
	}
	return []string{"MGET", key("a"), key("b"), key("c")}
}

// crowdOperation draws a command on one of many keys of a slot.
func (d *drawer) crowdOperation() []string {
	key := crowdKeys.name(d.source.IntN(d.workload.Crowd))
	names := []string{"SET", "SET", "SET PX", "SET PX", "DEL", "GET"}
	if d.workload.Cache {
		names = []string{"SET PX", "SET PX", "SET PX", "DEL", "GET", "PERSIST"}
	}
	if d.values/100%2 == 1 { // alternate between growing and shrinking
		names = []string{"DEL", "DEL", "DEL", "DEL", "SET", "GET"}
	}
	switch name := d.command(names); name {
	case "SET PX":
		return []string{"SET", key, d.value(), "PX", strconv.FormatInt(d.crowdTTL(), 10)}
	case "SET":
		return []string{name, key, d.value()}
	default:
		return []string{name, key}
	}
}

// crowdTTL draws a TTL in milliseconds. It is either random or ends at a common instant, as in a
// cache whose entries expire on the hour.
func (d *drawer) crowdTTL() int64 {
	const hour = 20 * time.Second
	if d.source.Chance(random.Million / 2) {
		return 1 + int64(d.source.IntN(int(hour/time.Millisecond)))
	}
	return int64((hour-d.at%hour)/time.Millisecond) + 1
}

// scan draws a scan of one node.
func (d *drawer) scan() []string {
	near := []string{d.str(), d.tag().key("a"), "n0"}
	if d.workload.Crowd > 0 {
		near = append(near, "{crowd}", "{crowd}", "{crowd}")
	}
	count := 1 + d.workload.Crowd/50 + d.source.IntN(Choose(d.source, []int{2, 20, 20 + d.workload.Crowd/8}))
	args := []string{InputScan, Choose(d.source, near), "COUNT", strconv.Itoa(count)}
	switch d.source.IntN(4) {
	case 0:
		args = append(args, "MATCH", Choose(d.source, []string{"s*", "{t*", "{crowd}*"}))
	case 1:
		args = append(args, "TYPE", "string")
	}
	return args
}

// crossSlotOperation draws a command whose keys are probably in different slots.
func (d *drawer) crossSlotOperation() []string {
	name := d.command([]string{"MSET", "MGET", "DEL"})
	if name == "MSET" {
		return []string{name, d.str(), d.value(), d.str(), d.value()}
	}
	return []string{name, d.str(), d.str()}
}

func (d *drawer) expiryOperation() []string {
	span := func() string { return strconv.Itoa(1 + d.source.IntN(3000)) }
	switch name := d.command([]string{"SET", "PEXPIRE", "PEXPIRE condition", "PERSIST", "PTTL", "TTL"}); name {
	case "SET":
		return []string{"SET", d.str(), d.value(), "PX", span()}
	case "PEXPIRE":
		return []string{"PEXPIRE", d.str(), span()}
	case "PEXPIRE condition":
		return []string{"PEXPIRE", d.str(), span(), Choose(d.source, []string{"NX", "XX", "GT", "LT"})}
	default:
		return []string{name, d.str()}
	}
}

func (d *drawer) str() string { return stringKeys.name(d.source.IntN(d.workload.Strings)) }

func (d *drawer) counter() string { return counterKeys.name(d.source.IntN(d.workload.Counters)) }

// value returns a value that is unique in the run, so that a read identifies the write that it saw.
func (d *drawer) value() string {
	d.values++
	return strconv.Itoa(d.client) + "." + strconv.Itoa(d.values) + ","
}

// Choose returns a random element of from.
func Choose[T any](source *random.Stream, from []T) T { return from[source.IntN(len(from))] }
