package sidetask

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// purge is the side task for workload.InputPurge.
type purge struct {
	client.Side
	order string
	keys  int // keys listed
	left  int // keys that may still be listed
}

const (
	maxPurged = 100_000
	// purgedPage is the page size for the order "page".
	purgedPage = 10
)

func parsePurge(args []string) (client.SideTask, error) {
	if len(args) != 4 || !slices.Contains(workload.PurgeOrders, args[2]) {
		return nil, fmt.Errorf("%s takes a number of keys, an order (%s) and a key",
			workload.InputPurge, strings.Join(workload.PurgeOrders, ", "))
	}
	most, err := client.ParseCount(args[1], maxPurged)
	return &purge{left: most, order: args[2], Side: client.Side{Route: args[3]}}, err
}

// Start finds the slot's owner, because other nodes answer GETKEYSINSLOT with an empty list.
func (p *purge) Start() {
	p.UseShared(p.Target())
	p.Ask(p.found, "EXISTS", p.Route)
}

func (p *purge) found(reply *resp.Value) {
	count := p.left
	if p.order == "page" {
		count = min(count, purgedPage)
	}
	switch {
	case reply.Kind == resp.KindInteger:
		p.Ask(p.listed, "CLUSTER", "GETKEYSINSLOT", slots.Of([]byte(p.Route)).String(), strconv.Itoa(count))
	case p.FollowMoved(reply):
		p.Start()
	default:
		p.ExpectRefusal(reply, "EXISTS", p.Route)
		p.Finish()
	}
}

// listed queues a DEL operation for each listed key.
func (p *purge) listed(reply *resp.Value) {
	defer p.Finish()
	if reply.Kind != resp.KindArray {
		p.ExpectRefusal(reply, "CLUSTER", "GETKEYSINSLOT")
		return
	}
	keys := textsOf(reply)
	p.keys = len(keys)
	switch p.order {
	case "reverse":
		slices.Reverse(keys)
	case "number":
		slices.SortFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	}
	// list the next page after this one is deleted
	if p.order == "page" && len(keys) > 0 && p.left > len(keys) {
		p.QueueFirst(workload.InputPurge, strconv.Itoa(p.left-len(keys)), p.order, p.Route)
	}
	for _, key := range slices.Backward(keys) { // backward, so that the first key ends up in front
		p.QueueFirst("DEL", key)
	}
}

func (p *purge) Describe() string {
	return fmt.Sprintf("deletes %d keys of slot %d, order %s", p.keys, slots.Of([]byte(p.Route)), p.order)
}
