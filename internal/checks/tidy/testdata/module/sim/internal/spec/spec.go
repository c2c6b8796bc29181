// Package spec imports more than the slots.
package spec

import (
	_ "example.com/fixture/core/migration" // want dependency
	_ "example.com/fixture/core/random"
)
