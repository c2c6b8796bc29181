package checker

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A payment adds an amount to one of three accounts, and returns its balance.
type payment struct{ account, amount int }

var accounts = Model[[3]int, payment, int]{
	Step: func(balances [3]int, p payment) ([3]int, int) {
		balances[p.account] += p.amount
		return balances, balances[p.account]
	},
}

// paymentHistory returns a legal history in which half of the payments have an unknown outcome. A
// fifth of those take effect.
func paymentHistory(random *rand.Rand, length int) (history []Invocation[payment, int]) {
	var balances [3]int
	for i := range length {
		at := time.Duration(100 + 10*i)
		o := Invocation[payment, int]{Client: i, Call: at - time.Duration(random.IntN(20)), Return: at + time.Duration(random.IntN(20))}
		o.Input = payment{account: random.IntN(3), amount: 1 + random.IntN(999)}
		if random.IntN(2) == 0 {
			o.Outcome = Unknown
		}
		if o.Outcome == OK || random.IntN(5) == 0 {
			balances, o.Output = accounts.Step(balances, o.Input)
		}
		history = append(history, o)
	}
	return history
}

func TestManyUnknownPaymentsAreDecided(t *testing.T) {
	for seed := range uint64(5) {
		history := paymentHistory(rand.New(rand.NewPCG(seed, 0)), 40)
		if report := accounts.Check(history, Options{}); report.Verdict != Legal {
			t.Errorf("seed %d: %v", seed, &report)
		}
	}
}

func TestBeamAcceptsNoWrongReply(t *testing.T) {
	for seed := range uint64(5) {
		history := paymentHistory(rand.New(rand.NewPCG(seed, 0)), 40)
		end := history[len(history)-1].Return + 100
		history = append(history, Invocation[payment, int]{Call: end, Return: end + 1, Output: -1})
		if report := accounts.Check(history, Options{StepBudget: 50_000}); report.Verdict == Legal {
			t.Errorf("seed %d: a negative balance is legal", seed)
		}
	}
}
