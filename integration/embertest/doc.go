// Package embertest has the tests that run go-redis and rueidis against Ember's package embertest.
package embertest
