// Package member links the store through another package.
package member

import (
	_ "example.com/fixture/core/migration" // want dependency
	_ "example.com/fixture/core/wire"
)
