package workload

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// Workload says what clients ask for. The operations are drawn before the run, as inputs of its plan.
type Workload struct {
	// Strings, Counters and Tags are how many keys of a kind there are: few, so that operations meet. A tag stands for
	// three keys that share a hash tag, and so a slot. There is a string of bits for each counter.
	Strings, Counters, Tags int
	// Crowd is how many keys share one slot, for FamilyCrowd: many, so that the slot's table grows and shrinks.
	Crowd int
	// Cache says that these are a cache: what is written there has an end, unless it is kept on purpose.
	Cache bool
	// Largest bounds the values of FamilyLarge, in bytes. 0: there is no bound but their own.
	Largest int
	// Pause is the mean time between two operations of one client.
	Pause time.Duration
	// Burst is how many operations a client may want at one instant: how many it does is drawn, and Pause is kept on average. 0 and 1: one.
	Burst int
	// Readers are how many clients only read, the last ones: who writes to a node that has been replaced waits, and hears nothing more from it.
	Readers int
	// Weights are how often each family of commands is drawn, relative to the others, by index of Families.
	Weights [FamilyCount]int
}

// Family is a group of commands that a workload has more or less of.
type Family uint8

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
	// FamilySettings changes how the nodes keep their log of the data. It is for those that keep one from the start, and is not drawn with the others.
	FamilySettings
	// FamilyCount is the number of families.
	FamilyCount
)

// Default returns some of everything.
func Default() Workload {
	w := Workload{Strings: 8, Counters: 4, Tags: 3, Pause: 40 * time.Millisecond}
	for family := range w.Weights {
		w.Weights[family] = 10
	}
	for family := FamilyRename; family < FamilyCount; family++ {
		w.Weights[family] = 5
	}
	w.Weights[FamilyCrowd], w.Weights[FamilyPurge], w.Weights[FamilyProposal], w.Weights[FamilySettings] = 0, 0, 0, 0
	w.Weights[FamilyGet], w.Weights[FamilySet] = 40, 30
	w.Weights[FamilyCrossSlot], w.Weights[FamilyHalf], w.Weights[FamilyScan] = 2, 1, 2
	w.Weights[FamilySeveralSlots], w.Weights[FamilyChannels] = 2, 3
	return w
}

// Random lets the source decide which families there are, and how many keys.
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
		case slices.Contains(weighty, family): // one of these is worth many of the others
			most = 2
		case family >= FamilyRename: // one of these is worth several of the others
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
	// Without reads nothing is learnt, without writes there is nothing to learn.
	w.Weights[FamilyGet] += 10
	w.Weights[FamilySet] += 5
	return w
}

// weighty are the families of which a single draw makes a node or a client do much.
var weighty = []Family{FamilyHalf, FamilyScan}

// Draw returns the operations of so many clients from the start of the run until the given time.
func (w *Workload) Draw(source *random.Stream, clients int, until time.Duration) []sim.Input {
	expected := clients * int(until/max(w.Pause, time.Millisecond))
	inputs := make([]sim.Input, 0, expected+expected/16)
	keys, families := newKeyNames(), w.families()
	for client := range clients {
		if client == clients-w.Readers {
			families = []Family{FamilyGet}
		}
		d := drawer{workload: w, families: families, source: source, keys: keys, text: strconv.AppendInt(nil, int64(client)+1, 10)}
		d.text = append(d.text, '.')
		d.named = len(d.text)
		if w.Weights[FamilyQuit] > 0 { // some programs do no more than that, while the nodes begin
			d.next = d.quitErrand()
		}
		host := ClientName(client + 1)
		for at := source.Exponential(w.Pause); at < until; {
			d.at = at
			burst := 1
			if w.Burst > 1 {
				burst += source.IntN(w.Burst)
			}
			for range burst {
				inputs = append(inputs, sim.Input{At: at, Host: host, Args: d.operation()})
				if d.beside != nil {
					other := sim.Input{At: at + source.Exponential(10*time.Millisecond), Host: ClientName((client+1)%clients + 1), Args: d.beside}
					inputs, d.beside = append(inputs, other), nil
				}
			}
			at += source.Exponential(w.Pause * time.Duration(burst))
		}
	}
	return inputs
}

// Slots returns the slots that operations may concern: those of strings and counters, and those in which several keys are, by tags.
func (w *Workload) Slots() (single, shared []slots.Slot) {
	keys := newKeyNames()
	for number := range w.Strings {
		single = append(single, slots.Of([]byte(keys.strings.name(number))))
	}
	for number := range w.Counters {
		single = append(single, slots.Of([]byte(keys.counters.name(number))), slots.Of([]byte(keys.bits.name(number))))
	}
	for number := range w.Tags {
		shared = append(shared, slots.Of([]byte(keys.tag(number).key("a"))))
	}
	if w.Crowd > 0 {
		shared = append(shared, slots.Of([]byte(keys.crowd.name(0))))
	}
	return single, shared
}

// drawer draws the operations of one client.
type drawer struct {
	workload *Workload
	families []Family // each as often as it weighs
	source   *random.Stream
	keys     *keyNames
	values   int    // so many unique values drawn
	text     []byte // scratch of value, of which the first named bytes stay: the client's number and a dot
	named    int
	words    []string // scratch of what is put together of several
	memory   []string // for arguments to come
	at       time.Duration
	due      [FamilyCount]time.Duration // from when on a rare family may come again
	next     []string                   // the operation that goes with the last one, if any
	beside   []string                   // what another client does at about the same time, if anything
}

// rarities are the mean times between two draws of families, by one client, that hold up others or make much of little: of such the weight
// alone would leave room for nothing else. Between them the client reads.
var rarities = [FamilyCount]time.Duration{
	FamilyLarge: 2 * time.Second, FamilyPurge: 20 * time.Second, FamilyCache: 10 * time.Second, FamilyPause: 5 * time.Second,
	FamilyProposal: 2 * time.Second, FamilyQuit: 5 * time.Second, FamilyFlush: 20 * time.Second, FamilySettings: 20 * time.Second,
}

// args returns the arguments of an operation. Those of many lie in one piece of memory.
func (d *drawer) args(args ...string) []string {
	if cap(d.memory)-len(d.memory) < len(args) {
		d.memory = make([]string, 0, argumentsAtOnce)
	}
	start := len(d.memory)
	d.memory = append(d.memory, args...)
	return d.memory[start:len(d.memory):len(d.memory)]
}

// argumentsAtOnce is for how many arguments memory is taken at once: far more than any operation has.
const argumentsAtOnce = 512

func (d *drawer) operation() []string {
	if next := d.next; next != nil {
		d.next = nil
		return next
	}
	family := Choose(d.source, d.families)
	if pause := rarities[family]; pause > 0 {
		if d.at < d.due[family] {
			return d.args("GET", d.str())
		}
		if family == FamilyFlush && d.source.Chance(random.Million/2) { // again, while some of the keys are back
			pause = time.Second
		}
		d.due[family] = d.at + d.source.Exponential(pause)
	}
	switch family {
	case FamilySet:
		return d.args("SET", d.str(), d.value())
	case FamilySetOptions:
		d.words = append(append(d.words[:0], "SET", d.str(), d.value()), Choose(d.source, setOptions)...)
		return d.args(d.words...)
	case FamilyDelete:
		return d.args(Choose(d.source, []string{"DEL", "GETDEL"}), d.str())
	case FamilyAppend:
		if d.source.Chance(random.Million / 3) {
			return d.args("STRLEN", d.str())
		}
		return d.args("APPEND", d.str(), d.value())
	case FamilyCounter:
		return d.counterOperation()
	case FamilyMulti:
		return d.multiOperation()
	case FamilyExpiry:
		return d.expiryOperation()
	case FamilyInspect:
		return d.inspection(Choose(d.source, []string{d.str(), d.keys.counters.name(0)}))
	case FamilyRename:
		return d.renameOperation(d.tag())
	case FamilyBits:
		return d.bitOperation()
	case FamilyTransaction:
		return d.transaction(d.words[:0], d.tag())
	case FamilyWatch:
		return d.watchingTransaction(d.tag())
	case FamilyCrowd:
		return d.crowdOperation()
	case FamilyCrossSlot:
		return d.crossSlotOperation()
	case FamilyHalf:
		return d.args(InputHalfCommand, strconv.Itoa(1+d.source.IntN(20_000)))
	case FamilyScan:
		return d.scan()
	case FamilyLarge:
		return d.largeOperation()
	case FamilySeveralSlots:
		return d.transactionOverSlots()
	case FamilyPurge:
		return d.args(InputPurge, strconv.Itoa(10+d.source.IntN(500)), Choose(d.source, PurgeOrders), d.keys.crowd.name(0))
	case FamilyCollections:
		return d.collectionOperation(d.tag())
	case FamilyWaiting:
		return d.waitingOperation(d.tag())
	case FamilyStreams:
		return d.streamOperation(d.tag())
	}
	return d.errandOf(family)
}

// errandOf draws what is no operation on data.
func (d *drawer) errandOf(family Family) []string {
	switch family {
	case FamilyProposal:
		return d.args("CLUSTER", "BUMPEPOCH")
	case FamilyCache:
		return d.cacheErrand(d.tag())
	case FamilyChannels:
		return d.channelErrand()
	case FamilyPause:
		return d.pauseErrand()
	case FamilyQuit:
		return d.quitErrand()
	case FamilyFlush:
		return d.flushErrand(d.tag())
	case FamilySettings:
		return d.settingErrand()
	}
	return d.args("GET", d.str())
}

var setOptions = [][]string{{"NX"}, {"XX"}, {"GET"}, {"KEEPTTL"}, {"XX", "GET"}, {"NX", "GET"}}

// families returns the families, each as often as it weighs.
func (w *Workload) families() []Family {
	var all []Family
	for family, weight := range w.Weights {
		for range weight {
			all = append(all, Family(family))
		}
	}
	return all
}

func (d *drawer) counterOperation() []string {
	key := d.keys.counters.name(d.source.IntN(d.workload.Counters))
	switch name := Choose(d.source, []string{"INCR", "DECR", "INCRBY", "DECRBY", "GET"}); name {
	case "INCRBY", "DECRBY":
		return d.args(name, key, strconv.Itoa(d.source.IntN(100)-50))
	default:
		return d.args(name, key)
	}
}

// multiOperation draws a command on several keys of one slot.
func (d *drawer) multiOperation() []string {
	t := d.tag()
	key := t.key
	switch Choose(d.source, []string{"MSET", "MGET", "MGET", "DEL", "EXISTS", "SET", "BITOP"}) {
	case "BITOP":
		return d.joinBits(t)
	case "MSET":
		return d.args("MSET", key("a"), d.value(), key("b"), d.value())
	case "DEL":
		if d.source.Chance(random.Million / 2) {
			return d.args("DEL", key("a"), key("b"), key("c")) // the slot has nothing left, for whoever is about to look at it
		}
		return d.args("DEL", key("a"), key("b"))
	case "EXISTS":
		return d.args("EXISTS", key("a"), key("b"), key("c"))
	case "SET":
		return d.args("SET", key(Choose(d.source, []string{"a", "b", "c"})), d.value())
	}
	return d.args("MGET", key("a"), key("b"), key("c"))
}

// crowdOperation draws a command on one of many keys of a slot.
func (d *drawer) crowdOperation() []string {
	key := d.keys.crowd.name(d.source.IntN(d.workload.Crowd))
	names := []string{"SET", "SET", "SET PX", "SET PX", "DEL", "GET"}
	if d.workload.Cache {
		names = []string{"SET PX", "SET PX", "SET PX", "DEL", "GET", "PERSIST"}
	}
	if d.values/100%2 == 1 { // a time to write, a time to delete
		names = []string{"DEL", "DEL", "DEL", "DEL", "SET", "GET"}
	}
	switch Choose(d.source, names) {
	case "SET PX":
		return d.args("SET", key, d.value(), "PX", strconv.FormatInt(d.crowdLife(), 10))
	case "DEL":
		return d.args("DEL", key)
	case "GET":
		return d.args("GET", key)
	case "PERSIST":
		return d.args("PERSIST", key)
	}
	return d.args("SET", key, d.value())
}

// crowdLife draws how long a key of the crowd lives, in milliseconds: as long as it happens, or until all go at once, as what is
// cached until the full hour does.
func (d *drawer) crowdLife() int64 {
	const hour = 20 * time.Second
	if d.source.Chance(random.Million / 2) {
		return 1 + int64(d.source.IntN(int(hour/time.Millisecond)))
	}
	return int64((hour-d.at%hour)/time.Millisecond) + 1
}

// scan draws an iteration over the keys of a node.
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

// crossSlotOperation draws a command on keys that are most likely in different slots, which a cluster refuses.
func (d *drawer) crossSlotOperation() []string {
	switch Choose(d.source, []string{"MSET", "MGET", "DEL"}) {
	case "MSET":
		return d.args("MSET", d.str(), d.value(), d.str(), d.value())
	case "MGET":
		return d.args("MGET", d.str(), d.str())
	}
	return d.args("DEL", d.str(), d.str())
}

func (d *drawer) expiryOperation() []string {
	span := func() string { return strconv.Itoa(1 + d.source.IntN(3000)) }
	switch Choose(d.source, []string{"SET", "PEXPIRE", "PEXPIRE condition", "PERSIST", "PTTL", "TTL"}) {
	case "SET":
		return d.args("SET", d.str(), d.value(), "PX", span())
	case "PEXPIRE":
		return d.args("PEXPIRE", d.str(), span())
	case "PEXPIRE condition":
		return d.args("PEXPIRE", d.str(), span(), Choose(d.source, []string{"NX", "XX", "GT", "LT"}))
	case "PERSIST":
		return d.args("PERSIST", d.str())
	case "PTTL":
		return d.args("PTTL", d.str())
	}
	return d.args("TTL", d.str())
}

func (d *drawer) str() string { return d.keys.strings.name(d.source.IntN(d.workload.Strings)) }

// value returns a value that no other operation of the run writes, so that a read tells which write it saw.
func (d *drawer) value() string {
	d.values++
	d.text = strconv.AppendInt(d.text[:d.named], int64(d.values), 10)
	return string(append(d.text, ','))
}

// Choose returns a random element of from.
func Choose[T any](source *random.Stream, from []T) T { return from[source.IntN(len(from))] }
