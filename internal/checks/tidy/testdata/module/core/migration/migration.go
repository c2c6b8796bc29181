// Package migration is the protocol that may import the store.
package migration

import (
	_ "example.com/fixture/core/store/keyspace"
)
