package checker

import (
	"fmt"
	"strings"
	"testing"
)

type postingKind int

const (
	deposit postingKind = iota
	transfer
	scan
)

// A posting is an operation on a ledger of three accounts. A scan lists the range of accounts between from and to.
type posting struct {
	kind             postingKind
	from, to, amount int
}

func post(balances [3]int, p posting) ([3]int, string) {
	switch {
	case p.kind == scan:
		var listed []string
		for i := p.from; i <= p.to; i++ {
			if balances[i] != 0 {
				listed = append(listed, fmt.Sprintf("%c=%d", 'a'+i, balances[i]))
			}
		}
		return balances, strings.Join(listed, " ")
	case p.kind == transfer && balances[p.from] < p.amount:
		return balances, "insufficient"
	case p.kind == transfer:
		balances[p.from] -= p.amount
	}
	balances[p.to] += p.amount
	return balances, fmt.Sprint(balances[p.to])
}

// The history is from a simulation of a replicated ledger under the default faults, with its times
// replaced by their ranks. Only the beam search decides it within the default budget.
func TestLedgerIsDecidedWithTheDefaultOptions(t *testing.T) {
	ledger := Model[[3]int, posting, string]{Step: post, Reads: func(p posting) bool { return p.kind == scan }}
	history := []Invocation[posting, string]{
		{Input: posting{deposit, 1, 1, 12}, Call: 1, Outcome: Unknown},
		{Input: posting{deposit, 1, 1, 11}, Call: 2, Outcome: Unknown},
		{Input: posting{deposit, 1, 0, 98}, Call: 3, Outcome: Unknown},
		{Input: posting{transfer, 2, 0, 12}, Call: 4, Outcome: Unknown},
		{Input: posting{scan, 0, 2, 0}, Call: 5, Outcome: Unknown},
		{Input: posting{scan, 1, 2, 0}, Call: 6, Outcome: Unknown},
		{Input: posting{deposit, 1, 0, 31}, Call: 7, Outcome: Unknown},
		{Input: posting{deposit, 2, 2, 8}, Call: 8, Outcome: Unknown},
		{Input: posting{deposit, 0, 2, 32}, Call: 9, Outcome: Unknown},
		{Input: posting{scan, 2, 0, 0}, Call: 10, Outcome: Unknown},
		{Input: posting{deposit, 1, 0, 73}, Call: 11, Outcome: Unknown},
		{Input: posting{transfer, 0, 2, 69}, Call: 12, Outcome: Unknown},
		{Input: posting{transfer, 0, 1, 92}, Call: 13, Outcome: Unknown},
		{Input: posting{transfer, 1, 1, 9}, Call: 14, Outcome: Unknown},
		{Input: posting{transfer, 2, 2, 59}, Call: 15, Outcome: Unknown},
		{Input: posting{scan, 2, 2, 0}, Call: 16, Outcome: Unknown},
		{Input: posting{transfer, 1, 1, 35}, Call: 17, Outcome: Unknown},
		{Input: posting{deposit, 1, 2, 99}, Call: 18, Outcome: Unknown},
		{Input: posting{transfer, 1, 0, 73}, Call: 19, Outcome: Unknown},
		{Input: posting{scan, 1, 2, 0}, Call: 20, Outcome: Unknown},
		{Input: posting{deposit, 2, 1, 39}, Call: 21, Outcome: Unknown},
		{Input: posting{transfer, 0, 2, 77}, Call: 22, Outcome: Unknown},
		{Input: posting{transfer, 2, 1, 9}, Call: 23, Outcome: Unknown},
		{Input: posting{scan, 2, 1, 0}, Call: 24, Outcome: Unknown},
		{Input: posting{transfer, 1, 2, 61}, Call: 25, Return: 26, Output: "insufficient"},
		{Input: posting{transfer, 0, 2, 24}, Call: 27, Return: 30, Output: "insufficient"},
		{Input: posting{scan, 2, 2, 0}, Call: 28, Return: 29, Output: ""},
		{Input: posting{scan, 2, 1, 0}, Call: 31, Return: 32, Output: ""},
		{Input: posting{scan, 2, 2, 0}, Call: 33, Return: 41, Output: ""},
		{Input: posting{transfer, 1, 2, 13}, Call: 34, Return: 36, Output: "insufficient"},
		{Input: posting{transfer, 2, 2, 72}, Call: 35, Return: 38, Output: "insufficient"},
		{Input: posting{scan, 1, 2, 0}, Call: 37, Return: 42, Output: ""},
		{Input: posting{transfer, 2, 1, 61}, Call: 39, Return: 40, Output: "insufficient"},
		{Input: posting{deposit, 0, 1, 7}, Call: 43, Return: 46, Output: "7"},
		{Input: posting{transfer, 1, 1, 6}, Call: 44, Return: 45, Output: "insufficient"},
		{Input: posting{scan, 0, 2, 0}, Call: 47, Return: 48, Output: "b=7"},
	}
	for i := range history {
		history[i].Client = i
	}
	if report := ledger.Check(history, Options{}); report.Verdict != Legal {
		t.Error(&report)
	}
}
