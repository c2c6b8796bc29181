package realnodetest

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Every integer that a node reports about itself is below 2^53, because some clients store integers
// as floats.
func TestNumbersAreExactInFloatingPoint(t *testing.T) {
	t.Parallel()
	c := servertest.Dial(t, nodetest.StartWithAllSlots(t).Address())
	for i := range 100 {
		c.Expect("OK", "SET", strconv.Itoa(i), "v", "EX", "1000")
	}
	integer := regexp.MustCompile(`(?:^|[^0-9a-f.])([0-9]+)(?:$|[^0-9a-f.])`)
	for _, command := range [][]string{
		{"INFO", "everything"}, {"CLIENT", "ID"}, {"CLIENT", "LIST"}, {"CLUSTER", "INFO"}, {"CLUSTER", "NODES"}, {"CLUSTER", "SHARDS"},
		{"MEMORY", "STATS"}, {"MEMORY", "USAGE", "1"}, {"OBJECT", "IDLETIME", "1"}, {"TIME"},
		{"LASTSAVE"}, {"ROLE"}, {"SCAN", "0"}, {"HELLO"}, {"PEXPIRETIME", "1"}, {"CONFIG", "GET", "*"},
	} {
		reply := c.Call(command...)
		found := integer.FindAllStringSubmatch(reply, -1)
		if len(found) == 0 {
			t.Errorf("%v has no number: %.200s", command, reply)
		}
		for _, match := range found {
			if n, err := strconv.ParseUint(match[1], 10, 64); err != nil || n >= 1<<53 {
				t.Errorf("%v reports %s", command, match[1])
			}
		}
	}
}
