package script

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// keepingHost keeps the arguments of all calls.
type keepingHost struct {
	echoHost
	calls [][][]byte
}

func (h *keepingHost) Call(args [][]byte, reply *resp.Writer) {
	h.calls = append(h.calls, args)
	reply.Int(1)
}

func TestArgumentsOutliveTheirCall(t *testing.T) {
	const calls = 400
	for _, lent := range []bool{false, true} {
		host := &keepingHost{}
		e := New(host, "7.0.15", 0)
		if lent {
			e.LendArguments()
		}
		evaluate(e, fmt.Sprintf("for i = 0, %d do redis.call('', i / 2, ('x'):rep(i * 13)) end", calls-1), 100)
		if !lent {
			evaluate(e, "redis.call('another', 'script')", wholeRun)
		}
		for i, args := range host.calls[:calls] {
			want := fmt.Sprintf("[ %v %s]", float64(i)/2, strings.Repeat("x", i*13))
			if got := fmt.Sprintf("%s", args); got != want || args[0] == nil {
				t.Fatalf("lent %v: call %d has %.40q", lent, i, got)
			}
		}
	}
}

func TestCallsDoNotAllocate(t *testing.T) {
	e := newTestEngine()
	e.LendArguments()
	allocations := func(calls int) float64 {
		s, err := e.Add(fmt.Sprintf("for i = 1, %d do redis.call('ping') local _ = redis.call('echo', 'a' .. 1) end", calls), true)
		if err != nil {
			t.Fatal(err)
		}
		return testing.AllocsPerRun(10, func() {
			e.Start(s, nil, nil)
			e.Run(wholeRun)
		})
	}
	if one, many := allocations(1), allocations(50); many > one {
		t.Errorf("one turn of the loop takes %v allocations, and fifty take %v", one, many)
	}
}

func TestAScriptSeesNothingOfThePreviousOnesLists(t *testing.T) {
	e := newTestEngine()
	s, err := e.Add(`
		local count = 0
		for _ in pairs(ARGV) do count = count + 1 end
		local seen = count .. ' ' .. tostring(getmetatable(ARGV))
		ARGV[#ARGV + 1], ARGV.name = 'more', 'field'
		setmetatable(ARGV, {})
		return seen`, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, count := range []int{3, 1, 4, 0, 100, 2} {
		if err := e.Start(s, nil, slices.Repeat([][]byte{[]byte("a")}, count)); err != nil {
			t.Fatal(err)
		}
		e.Run(wholeRun)
		w := resp.Writer{Protocol: 2}
		e.Reply(&w)
		if want := fmt.Sprintf("\n%d nil\r\n", count); !strings.HasSuffix(string(w.Buf), want) {
			t.Errorf("with %d arguments, the script replies %q", count, w.Buf)
		}
	}
}

// The texts are those of Redis 8.8 and Valkey 9.1.
func TestNumbersAsArguments(t *testing.T) {
	for number, want := range map[string]string{
		"0.1": "0.1", "1/3": "0.3333333333333333", "1e-5": "0.00001", "1e-7": "1e-7",
		"1e17": "100000000000000000", "2^62": "4611686018427387904", "2^63": "9223372036854776000", "5e18": "5e+18",
		"tonumber('-0')": "0", "-1/0": "-inf", "tonumber('nan')": "nan", "tonumber('-nan')": "-nan",
	} {
		got := evaluate(newTestEngine(), "return redis.call('echo', "+number+")", wholeRun)
		if got != fmt.Sprintf("$%d\r\n%s\r\n", len(want), want) {
			t.Errorf("%s: got %q, want %q", number, got, want)
		}
	}
}
