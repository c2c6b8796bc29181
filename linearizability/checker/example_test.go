package checker_test

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// Two clients hold a lock at once: the second acquires it although the first has not released it.
func Example() {
	// The state is the holder, the input is the client, and the output is whether it got the lock.
	lock := checker.Model[string, string, bool]{
		Step: func(holder, client string) (string, bool) {
			if holder == "" {
				return client, true
			}
			return holder, holder == client
		},
	}
	report := lock.Check([]checker.Invocation[string, bool]{
		{Client: 0, Input: "ann", Output: true, Call: 0, Return: time.Second},
		{Client: 1, Input: "bob", Output: true, Call: 2 * time.Second, Return: 3 * time.Second},
	}, checker.Options{})
	fmt.Print(report.String())
	// Output:
	// illegal: no sequential order of the operations gives these replies
	//   client 0   #0               0s – 1s           ann → true
	// from the state ann, the following cannot be linearized (2 operations in total):
	//   client 1   #1               2s – 3s           bob → true
}
