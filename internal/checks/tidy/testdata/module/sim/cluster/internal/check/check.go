// Package check sees more than facts.
package check

import (
	_ "example.com/fixture/sim/cluster/internal/env" // want dependency
	_ "example.com/fixture/sim/cluster/internal/facts"
	_ "example.com/fixture/sim/cluster/internal/node" // want dependency
)
