// Package node runs Ember's nodes in the simulator. A driver runs one boot of one node, as
// embernode's event loop does in production:
//
//	bytes and timers ──► driver ──events──► core.Node ──effects──► driver ──► network, disk
//
// It emits what it sees to package facts, and knows no check. It also injects the faults that the
// simulated network and disk would rarely produce, such as a late copy of one protocol's message.
//
//	group.go                     all nodes of a run, and what they need from outside
//	driver.go, ids.go            the event loop
//	log.go, data_log.go          the two logs; syncer.go and slow_disk.go sync them
//	dump.go, shutdown.go         saving a dump, and a clean shutdown
//	directory.go, recover.go     what an operator does to a node's directory
//	primary_port.go, seal.go     the primary port, and the sealed bus
//	external.go                  the servers outside the cluster to which MIGRATE sends keys
//	transfer.go, transfer_hold.go  the time that gigabytes would take to load, sync or migrate
//	facts.go, observer.go        what the checks get to know
//
// The other files each add one kind of fault or rehearsal.
package node
