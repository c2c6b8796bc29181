// Package keyspace is part of the store.
package keyspace
