// Command embernode is a node of an Ember cluster in production: sockets, a disk and a clock around core.Node.
//
//	embernode ember.conf --port 7000 --dir /var/lib/ember
//	embernode dev --nodes 3                                  a whole cluster on this host
//	embernode rebalance --port 7000                          each node of a running cluster gets its share of the slots
//	embernode drain 10.0.0.7:7000                            a node gives its slots to the others, so that it can go
//	embernode recover /var/lib/ember                         when the voters are lost for good, or the directory is damaged
//	embernode backup --dir /var/lib/ember /backup/monday     a copy of what a node keeps, while it runs
//	embernode export-rdb --dir /var/lib/ember dump.rdb       its keys, as a file for Redis
//
// The optional file is written as Redis's configuration file is, and every parameter in it is a flag too; the flag wins.
//
// The command only dispatches: internal/daemon runs a node as a process, and internal/tools has the
// subcommands.
package main
