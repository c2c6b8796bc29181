// Package transporttest tests the contract of transport.Bus. Every implementation must pass Run. It
// is an implementation package and no API: its names can change in any release.
//
// The suite never measures time. It asks its Harness to run the network until a condition holds, so
// the same tests drive both real sockets and a simulated network.
package transporttest
