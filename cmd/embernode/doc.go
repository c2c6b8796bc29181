// Command embernode runs one node of an Ember cluster, and has the tools to operate a cluster.
//
//	embernode ember.conf --port 7000 --dir /var/lib/ember   run a node
//	embernode dev --nodes 3                                 run a whole cluster on this host
//	embernode cli -c -p 7000 get greeting                   send a command, as redis-cli does
//	embernode status --port 7000                            show the state of a cluster
//	embernode rebalance --port 7000                         spread the slots over the primaries
//	embernode drain 10.0.0.7:7000                           move all slots off a node
//	embernode recover /var/lib/ember                        recover from lost quorum or damage
//	embernode backup --dir /var/lib/ember /backup/monday    copy the data of a running node
//	embernode backup-cluster --port 7000 /backup/monday     back up a running cluster
//	embernode restore-cluster --port 8000 /backup/monday    restore it into an empty one
//	embernode export-rdb --dir /var/lib/ember dump.rdb      write a node's keys as an RDB file
//
// The optional configuration file uses the syntax of redis.conf. Every setting is also a flag, and
// flags override the file.
//
// Package cli dispatches the command line: internal/server/daemon runs a node as a process, and
// the packages below internal/tools implement the subcommands.
package main
