// Package embertest tests an application against a Redis Cluster that fails on demand. It works
// with any Redis client and imports none. It is part of Ember's supported API.
//
// [Start] gives a test real nodes on loopback ports. The test can stop and restart them, fail over,
// migrate slots and expire keys.
//
// [Run] and [Sweep] give it a simulated cluster instead, a [Sim], which has the same methods and
// adds faults of networks and machines. The application is ordinary Go code, whose sleeps and
// timeouts take no real time. With this line it is simulated too, so that it can crash, and a
// failure repeats exactly and shrinks:
//
//	func TestMain(m *testing.M) { goroutines.Main(m) }
//
// Without the line it runs in a testing/synctest bubble, and connects with [Cluster.Dial].
//
// A node is named by its address for clients, as in [Cluster.Addrs]. Methods report errors with
// t.Fatal, so call them from the test's goroutine. Only dialing is safe from any goroutine.
//
// docs/library/embertest.md in Ember's repository is the guide, with the client options that a bubble
// needs.
package embertest
