package client

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// purge is the side task for workload.InputPurge.
type purge struct {
	client     int
	order, key string
	keys       int // keys listed
	left       int // keys that may still be listed
	// owner is the node that has answered a command on the slot. It must be found first, because
	// other nodes answer GETKEYSINSLOT with an empty list.
	owner transport.Address
}

const (
	maxPurged = 100_000
	// purgedPage is the page size for the order "page".
	purgedPage = 10
)

func parsePurge(args []string) (sideTask, error) {
	if len(args) != 4 || !slices.Contains(workload.PurgeOrders, args[2]) {
		return nil, fmt.Errorf("%s takes a number of keys, an order (%s) and a key",
			workload.InputPurge, strings.Join(workload.PurgeOrders, ", "))
	}
	most, err := parseCount(args[1], maxPurged)
	return &purge{left: most, order: args[2], key: args[3]}, err
}

func (p *purge) routingKey() string { return p.key }

// next finds the slot's owner, and then lists its keys.
func (p *purge) next(c *client, t *task) {
	p.client = c.number
	if !p.owner.IsValid() {
		t.target = c.target(t)
		c.connectionTo(t.target).write(c, c.encode("EXISTS", p.key), t)
		return
	}
	count := p.left
	if p.order == "page" {
		count = min(count, purgedPage)
	}
	slot := strconv.Itoa(int(slots.Of([]byte(p.key))))
	c.connectionTo(p.owner).write(c, c.encode("CLUSTER", "GETKEYSINSLOT", slot, strconv.Itoa(count)), t)
}

// answered queues a DEL operation for each listed key.
func (p *purge) answered(c *client, t *task, reply *resp.Value) {
	asks := !p.owner.IsValid()
	if asks && reply.Kind == resp.KindInteger {
		p.owner = t.target
	}
	if asks && (p.owner.IsValid() || c.followMoved(t.target, t, reply)) {
		p.next(c, t)
		return
	}
	if reply.Kind != resp.KindArray {
		if !isRefusal(reply.Str) {
			c.cannotUse("a node", reply, "CLUSTER", "GETKEYSINSLOT")
		}
		c.endSideTask(t, nil)
		return
	}
	keys := make([]string, len(reply.Array))
	for i := range reply.Array {
		keys[i] = string(reply.Array[i].Str)
	}
	p.keys = len(keys)
	switch p.order {
	case "reverse":
		slices.Reverse(keys)
	case "number":
		slices.SortFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	}
	// list the next page after this one is deleted
	if p.order == "page" && len(keys) > 0 && p.left > len(keys) {
		rest := *p
		rest.left -= len(keys)
		c.queue.pushFirst(c.newSideTask(&rest))
	}
	for _, key := range slices.Backward(keys) { // backward, so that the first key ends up in front
		c.queue.pushFirst(c.newTask([]string{"DEL", key}))
	}
	c.endSideTask(t, nil)
}

func (p *purge) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (p *purge) describe() string {
	return fmt.Sprintf("%s deletes %d keys of slot %d, order %s",
		clientName(p.client), p.keys, slots.Of([]byte(p.key)), p.order)
}
