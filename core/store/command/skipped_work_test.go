package command

import (
	"fmt"
	"strings"
	"testing"
)

// These tests count the work that a command charges, which is in proportion to the rows that it
// visits, instead of measuring its time.

// workOf runs a command, and returns its reply and its work.
func (n *testNode) workOf(line string) (reply string, work int) {
	before := n.context.Work
	reply = n.run(line)
	return reply, n.context.Work - before
}

func TestUnsortedSortVisitsOnlyItsLimit(t *testing.T) {
	const size = 5000
	n := newTestNode()
	for i := range size {
		n.runf(t, "RPUSH list e%d", i)
		n.runf(t, "ZADD zset %d e%d", i, i)
	}
	for options, want := range map[string][]int{
		"LIMIT 7 2": {7, 8}, "LIMIT 7 2 DESC": {size - 8, size - 9}, "LIMIT -1 1": {0}, "LIMIT 4999 -1 DESC": {0},
		"LIMIT 4999 9": {size - 1}, "LIMIT 5000 1 DESC": nil, "LIMIT 3 0": nil,
	} {
		var elements []string
		for _, i := range want {
			elements = append(elements, replyBulk(fmt.Sprint("e", i)))
		}
		for _, key := range []string{"list", "zset"} {
			if got, work := n.workOf("SORT " + key + " BY nosort " + options); got != replyArray(elements...) || work >= size {
				t.Errorf("%s %s: %q for %d units of work", key, options, got, work)
			}
		}
	}
}

// newExpiringHash returns a node with a hash h, of which only the fields named live… have not
// expired.
func newExpiringHash(t *testing.T, live, expired int) *testNode {
	n := newTestNode()
	for i := range live {
		n.runf(t, "HSET h live%d 1", i)
	}
	for i := range expired {
		n.runf(t, "HSETEX h PX 1 FIELDS 1 gone%d 1", i)
	}
	n.context.Wall += 10
	return n
}

func TestRandomFieldBesideExpiredOnesVisitsFew(t *testing.T) {
	const half = 5000
	n := newExpiringHash(t, half, half)
	for line, fields := range map[string]int{"HRANDFIELD h": 1, "HRANDFIELD h 20": 20, "HRANDFIELD h -20": 20} {
		if got, work := n.workOf(line); strings.Count(got, "live") != fields || strings.Contains(got, "gone") || work >= half {
			t.Errorf("%s: %q for %d units of work", line, got, work)
		}
	}
}

// With one field left, each draw has to search the whole hash.
func TestRandomFieldDeletesAsMuchAsItSkips(t *testing.T) {
	const expired = 40_000
	n := newExpiringHash(t, 1, expired)
	n.expect(t, "HRANDFIELD h", replyBulk("live0"))
	if deleted := n.context.Counts.ExpiredFields; deleted < expired/(2*sparse*skipsPerDeletion) {
		t.Errorf("only %d fields are deleted", deleted)
	}
}

func TestCommandDeletesExpiredFieldsOnlyIfTheyAreFew(t *testing.T) {
	for expired, want := range map[int]uint64{3: 3, maxLazyFields: maxLazyFields, 2 * maxLazyFields: 0} {
		n := newExpiringHash(t, 2, expired)
		n.expect(t, "HLEN h", ":2\r\n")
		n.expect(t, "HINCRBY h gone0 5", ":5\r\n")
		n.expect(t, "HTTL h FIELDS 2 gone0 gone1", "*2\r\n:-1\r\n:-2\r\n")
		if deleted := n.context.Counts.ExpiredFields; deleted != want {
			t.Errorf("%d of %d expired fields are deleted, want %d", deleted, expired, want)
		}
	}
}
