// Package respclient is a minimal blocking RESP client, with parsers for the replies to INFO and
// CLUSTER NODES. The tools, the tests and the benchmark send commands with it, and the server uses
// it to request its own keys for a dump.
package respclient
