package client

import (
	"fmt"
	"strings"
	"testing"
)

// pages answers each SCAN call with one key.
func pages(keys ...string) func(args []string) (string, bool) {
	return func(args []string) (string, bool) {
		var at int
		if _, err := fmt.Sscan(args[1], &at); err != nil || at >= len(keys) {
			return "-ERR invalid cursor\r\n", false
		}
		next := (at + 1) % len(keys)
		return fmt.Sprintf("*2\r\n$1\r\n%d\r\n*1\r\n$%d\r\n%s\r\n", next, len(keys[at]), keys[at]), false
	}
}

func expectScan(t *testing.T, c *Group, whole bool, keys ...string) {
	t.Helper()
	if len(c.History.sideTasks) != 1 {
		t.Fatalf("%d side tasks", len(c.History.sideTasks))
	}
	var got []string
	for _, step := range c.History.sideTasks[0].(*scan).Steps {
		got = append(got, step.Keys...)
	}
	if s := c.History.sideTasks[0].(*scan); s.Complete != whole || strings.Join(got, " ") != strings.Join(keys, " ") {
		t.Errorf("%s: keys %q, want %q, whole %v", s.Describe(), got, keys, whole)
	}
}

func TestAScanContinuesUntilTheCursorIsZero(t *testing.T) {
	c, log := clientWorld(t, [][]string{{"scan", "foo", "COUNT", "7"}}, pages("a", "b", "c"))
	expectLog(t, log, "1: SCAN 0 COUNT 7", "1: SCAN 1 COUNT 7", "1: SCAN 2 COUNT 7")
	expectScan(t, c, true, "a", "b", "c")
	for i, step := range c.History.sideTasks[0].(*scan).Steps {
		if step.Ordinal != uint64(i+2) { // after HELLO
			t.Errorf("call %d has the ordinal %d", i+1, step.Ordinal)
		}
	}
}

// A call whose reply is lost is repeated with the same cursor, at the same node.
func TestAScanContinuesAfterALostReply(t *testing.T) {
	lost := false
	answer := pages("a", "b")
	c, log := clientWorld(t, [][]string{{"scan", "foo"}}, func(args []string) (string, bool) {
		if args[1] == "1" && !lost {
			lost = true
			return "", true
		}
		return answer(args)
	})
	expectLog(t, log, "1: SCAN 0", "1: SCAN 1", "1: SCAN 1")
	expectScan(t, c, true, "a", "b")
	if steps := c.History.sideTasks[0].(*scan).Steps; steps[0].Log == steps[1].Log {
		t.Error("both calls are attributed to one connection")
	}
}

func TestAScanThatIsRefusedEnds(t *testing.T) {
	c, _ := clientWorld(t, [][]string{{"scan", "foo"}}, func([]string) (string, bool) { return "-LOADING later\r\n", false })
	expectScan(t, c, false)
}

func TestAScanOfANodeThatIsGoneEnds(t *testing.T) {
	c, log := clientWorld(t, [][]string{{"scan", "foo"}}, func([]string) (string, bool) { return "", true })
	expectScan(t, c, false)
	if len(*log) != maxRetries+1 {
		t.Errorf("it was asked %d times", len(*log))
	}
}

func TestHalfCommandsAreNotExecuted(t *testing.T) {
	for _, size := range []int{1, 2, 30, 5000} {
		absent := func([]string) (string, bool) { return "$-1\r\n", false }
		c, log := clientWorld(t, [][]string{{"half-command", fmt.Sprint(size)}, {"GET", "foo"}}, absent)
		expectLog(t, log, "1: GET foo")
		if len(c.History.Operations) != 1 || c.History.Operations[0].Outcome != Answered {
			t.Errorf("%d operations", len(c.History.Operations))
		}
	}
}

func TestInvalidInputsAreRefused(t *testing.T) {
	for _, args := range [][]string{
		{"scan"}, {"scan", "a", "COUNT"}, {"scan", "a", "COUNT", "0"}, {"scan", "a", "COUNT", "x"}, {"scan", "a", "MATCH", "a"},
		{"scan", "a", "MATCH", "[a]*"}, {"scan", "a", "TYPE", "hash"}, {"scan", "a", "LIMIT", "1"},
		{"half-command"}, {"half-command", "0"}, {"half-command", "x"}, {"half-command", "1", "2"}, {"half-command", "2000000"},
	} {
		if Parsers(nil).Validate(args) == nil {
			t.Errorf("%q was accepted", args)
		}
	}
	for _, args := range [][]string{{"scan", "a"}, {"scan", "a", "COUNT", "3", "MATCH", "{t*", "TYPE", "string"}, {"half-command", "1"},
		{"GET", "a"}} {
		if err := Parsers(nil).Validate(args); err != nil {
			t.Error(err)
		}
	}
}
