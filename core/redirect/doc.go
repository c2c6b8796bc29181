// Package redirect defines the errors with which a Redis Cluster node redirects or refuses a
// request, and parses the two that name another node. It is part of Ember's supported API.
//
//	MOVED 3999 127.0.0.1:6381   that node owns the slot: update the slot map and retry there
//	ASK 3999 127.0.0.1:6381     the slot is migrating: retry this request there, after ASKING
//	TRYAGAIN …                  the slot is migrating and the keys are split between two nodes
//	CROSSSLOT …                 the keys are in different slots, so no node can serve them
//	CLUSTERDOWN …               no node currently serves the slot
//
// Each Error method returns the line of a RESP error without the leading '-' and the CRLF.
//
// An empty endpoint (":6381") means the host that the client is connected to. An IPv6 address has
// no brackets, so the last colon separates the port.
//
// Source: the Redis Cluster specification, "MOVED Redirection" and "ASK redirection". The texts are
// those of Redis 7.2.
package redirect
