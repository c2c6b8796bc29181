package command

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// CLUSTERSCAN scans all slots of a cluster in order. Clients route its cursor like a key:
//
//	fingerprint-{hash tag of the slot}-position in the slot
//
// The order of a slot's keys differs between nodes and boots, which the fingerprint names. A node
// that gets another's cursor therefore scans that slot from its start.
var clusterScanSpec = &Spec{
	Name: "clusterscan", Arity: -2, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: oneKey("not_key"),
	// The command routes itself, because its cursor must not be treated as a key that is missing.
	FindKeys: func([][]byte) KeyRange { return KeyRange{} },
	Tips:     []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
	Group:    "cluster", Since: "9.1.0", Summary: "Iterates over the keys of the whole cluster.",
	Complexity: "O(1) for each call, O(N) for a complete iteration",
	Arguments: []Argument{
		{Name: "cursor", Type: StringArgument},
		{Name: "match-pattern", Type: PatternArgument, Token: "MATCH", Optional: true}, countArgument,
		{Name: "type", Type: StringArgument, Token: "TYPE", Optional: true},
		{Name: "slot", Type: IntegerArgument, Token: "SLOT", Optional: true},
	},
	Run: clusterScan,
}

const (
	errClusterCursor Error = "ERR Invalid cursor"
	errSlotTwice     Error = "ERR SLOT option can only be specified once"
	errCursorSlot    Error = "ERR Cursor slot mismatch with SLOT argument"
	errScanMigrating Error = "TRYAGAIN The keys of the slot are on two nodes while it migrates"
)

// scanPositionBits is the width of the part of a SCAN cursor that follows the slot.
const scanPositionBits = keyspace.CursorBits - 14

// clusterCursor is a cursor of CLUSTERSCAN.
type clusterCursor struct {
	fingerprint string
	slot        slots.Slot
	position    uint64
}

func parseClusterCursor(text []byte) (cursor clusterCursor, ok bool) {
	fingerprint, rest, _ := bytes.Cut(text, []byte("-{"))
	tag, digits, _ := bytes.Cut(rest, []byte("}-"))
	position, err := strconv.ParseUint(string(digits), 10, scanPositionBits)
	return clusterCursor{string(fingerprint), slots.Of(text), position}, err == nil && len(tag) > 0
}

func (k clusterCursor) String() string {
	return fmt.Sprintf("%s-{%s}-%d", k.fingerprint, tagOf(k.slot), k.position)
}

// tagOf returns a hash tag of a slot. CRC16 is linear, so it can search the two halves of the tag
// separately.
func tagOf(slot slots.Slot) []byte {
	const choices = 16 * 16 * 2
	tag := func(front, back int) []byte {
		letters := []byte("@@@@@@")
		for i := range 3 {
			letters[i], letters[3+i] = letters[i]|byte(front>>(4*i)&15), letters[3+i]|byte(back>>(4*i)&15)
		}
		return letters
	}
	backs := make(map[slots.Slot]int, choices)
	for back := range choices {
		backs[slots.Of(tag(0, back))^slots.Of(tag(0, 0))] = back
	}
	for front := range choices {
		if back, found := backs[slots.Of(tag(front, 0))^slot]; found {
			return tag(front, back)
		}
	}
	panic("command: no hash tag for slot " + slot.String())
}

// scannedSlots removes the SLOT option from args, and returns the slots that it selects.
func scannedSlots(args [][]byte) (within slots.Range, rest [][]byte, err error) {
	within.Last = slots.Count - 1
	for ; len(args) > 1; args = args[2:] {
		if !isWord(args[0], "slot") {
			rest = append(rest, args[:2]...)
			continue
		}
		slot, ok := parseSlot(args[1])
		if within.First == within.Last {
			return within, nil, errSlotTwice
		} else if !ok {
			return within, nil, errBadSlot
		}
		within = slots.Range{First: slot, Last: slot}
	}
	return within, append(rest, args...), nil
}

// slotOfPattern returns the only slot whose keys can match a pattern, if it has a literal hash tag.
func slotOfPattern(pattern []byte) (slots.Slot, bool) {
	if special := bytes.IndexAny(pattern, `*?[\`); special >= 0 {
		pattern = pattern[:special]
	}
	return slots.Of(pattern), len(slots.HashTag(pattern)) < len(pattern)
}

func clusterScan(c *Context) {
	within, args, err := scannedSlots(c.Args[2:])
	if c.Databases > 0 {
		err = errClusterDisabled
	}
	if err != nil {
		c.fail(err)
		return
	}
	options, ok := c.scanOptions(args)
	if !ok {
		return
	}
	cursor, ok := parseClusterCursor(c.Args[1])
	starts := string(c.Args[1]) == "0"
	switch {
	case starts:
		cursor = clusterCursor{fingerprint: "0", slot: within.First}
	case !ok:
		c.fail(errClusterCursor)
		return
	case cursor.slot < within.First || cursor.slot > within.Last:
		c.fail(errCursorSlot)
		return
	}
	if only, tagged := slotOfPattern(options.pattern); tagged {
		if only < cursor.slot || only > within.Last {
			c.writeScanned("0", nil)
			return
		}
		if within.Last = only; only > cursor.slot {
			cursor, starts = clusterCursor{fingerprint: "0", slot: only}, true
		}
	}
	if starts { // any node answers, with a cursor that leads to the right one
		c.writeScanned(cursor.String(), nil)
	} else if err := c.scanSlots(cursor, within.Last, &options); err != nil {
		c.fail(err)
	}
}

// scanSlots continues a scan through the slots up to last, for as long as this node has their keys.
func (c *Context) scanSlots(cursor clusterCursor, last slots.Slot, options *scanOptions) error {
	view := c.Server.View()
	owner, assigned := view.State.PrimaryOf(cursor.slot)
	owner = owner.ForClient(view.IPv6)
	switch _, open := view.State.OpenSlotOf(cursor.slot); {
	case !assigned || view.Replaces(&owner):
		return redirect.SlotNotServed
	case owner.ID != view.Self && c.Session.TLS:
		return redirect.Moved{Slot: uint16(cursor.slot), Endpoint: view.EndpointOf(&owner), Port: owner.TLSPort}
	case owner.ID != view.Self:
		return redirect.Moved{Slot: uint16(cursor.slot), Endpoint: view.EndpointOf(&owner), Port: owner.ClientPort}
	case open:
		return errScanMigrating
	}
	shard, _ := view.State.ShardOf(view.Self)
	whole, end := view.State.SlotsOf(shard.ID), cursor.slot
	for _, open := range view.State.OpenSlots() {
		whole.Remove(open.Slot)
	}
	for end < last && whole.Contains(end+1) {
		end++
	}
	own := fmt.Sprintf("%x.%d", owner.ID[:4], owner.Boot)
	if cursor.fingerprint != own {
		cursor.position = 0
	}
	var expired [][]byte
	next := c.allData().Scan(uint64(cursor.slot)<<scanPositionBits|cursor.position, options.count, func(key []byte, value keyspace.Value) {
		if slots.Of(key) <= end {
			expired = c.scanKey(options, key, value, expired)
		}
	})
	switch cursor = (clusterCursor{own, slots.Slot(next >> scanPositionBits), next & (1<<scanPositionBits - 1)}); {
	case next != 0 && cursor.slot <= end:
		c.writeScanned(cursor.String(), expired)
	case end < last:
		c.writeScanned(clusterCursor{fingerprint: "0", slot: end + 1}.String(), expired)
	default:
		c.writeScanned("0", expired)
	}
	return nil
}
