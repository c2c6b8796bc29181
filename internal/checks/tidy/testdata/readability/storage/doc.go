// Package storage stores. It is part of Ember's
// supported API.
package storage
