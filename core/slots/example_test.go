package slots_test

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
)

func Example() {
	var mine slots.Set
	mine.AddRange(slots.Range{First: 0, Last: 8191})
	for _, key := range []string{"mykey", "{user1000}.following", "{user1000}.followers"} {
		slot := slots.Of([]byte(key))
		fmt.Println(key, slot, mine.Contains(slot))
	}
	fmt.Println("the others have", slots.All().Subtract(mine))
	// Output:
	// mykey 14687 false
	// {user1000}.following 3443 true
	// {user1000}.followers 3443 true
	// the others have 8192-16383
}
