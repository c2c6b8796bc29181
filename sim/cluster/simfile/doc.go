// Package simfile reads the .sim files of Ember's simulator, and draws their runs. It is an
// implementation package and no API: its names can change in any release.
//
// A saved run (sim.Script) lists every host and every request. A scenario file is in the same
// format, but may also describe them, and leave the details to the seed:
//
//	nodes 9 zones=a,b,c config=ember.conf
//	network between-zones=1ms
//	clients 50 rate=2000/s writes=50% value=1kB
//	10s crash zone=a for=30s
//	expect outage<3s lost=0
//
// [File.Script] expands it into the saved run of one seed, so replay and shrinking need not know
// of this package. docs/store/what-if.md is the tutorial, and README.md the reference.
//
// If a file has expectations, shrinking keeps its nodes and their settings, and moves no event
// before the first. 100Mb/s and 100Mbps are bits, like 100Mbit/s, and 100mb/s is bytes, with a
// warning.
//
// The verdict is unknown if an event could not be played: a node refused the command, no node had
// the role, its hosts were down anyway, or its point does not exist. A fault that strikes nothing
// is only listed under "no effect". If a client's longest outage ends only with the run, an upper
// limit on client-outage, failed or a latency is undecided, with the same verdict.
//
//	file.go      the order of parsing, and the lines about the whole run
//	saved.go     saved runs
//	limits.go    the end of a run, and its size
//	line.go      lines and comments
//	words.go     options and units
//	nodes.go     the nodes, their zones and shards, and the network
//	settings.go  embernode's settings
//	clients.go   the clients and their requests
//	data.go      the data with which the cluster begins
//	events.go    the lines that begin with a time
//	targets.go   the hosts that such a line names
package simfile
