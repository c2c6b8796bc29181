// Command register shows how to simulate your own protocol. It implements an atomic register on
// replicas, a minority of which may fail (Attiya, Bar-Noy and Dolev, "Sharing memory robustly in
// message-passing systems", JACM 42(1), 1995).
//
//	go run . sweep --seeds 1..200                     the correct protocol
//	go run . sweep --seeds 1..200 --scenario hasty    a version with a bug
//	go run . shrink --seed 6 --scenario hasty -o small.sim
//	go run . view small.sim
//
// The same replicas and clients run on real sockets, using package process (real.go):
//
//	go run . replica 127.0.0.1:7101 --dir r1      and two more, on other ports
//	go run . write hello 127.0.0.1:7101 127.0.0.1:7102 127.0.0.1:7103
//	go run . read 127.0.0.1:7101 127.0.0.1:7102 127.0.0.1:7103
//
// protocol.go implements the replica and the client as sim.Process types, in under 200 lines.
// check.go checks the guarantee, which is that every history of reads and writes is linearizable.
// scenario.go draws the faults and the workload. The framework provides the rest: network, disks,
// clocks, fault injection, shrinking and the HTML view.
//
// The bug is the classic one: a read returns the latest value without first writing it back to a
// majority, so a later read can return an older value.
package main
