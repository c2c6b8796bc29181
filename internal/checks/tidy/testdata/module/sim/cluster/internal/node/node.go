// Package node is an actor, and imports a package that is not deterministic.
package node

import (
	_ "example.com/fixture/transport/udp" // want import
)
