// Package client has the simulated clients. Each takes the inputs of its host from the plan, speaks
// RESP to the nodes, and records what it has sent and received in a [History].
//
//	group.go                          all clients of a run
//	client.go, task.go                routing, redirects and retries
//	policy.go                         retries and reloads as in an application's library
//	connection.go, slot_cache.go      a connection, and the map from slots to nodes
//	history.go, facts.go, report.go   the history, for the checks and for people
//	healed.go                         what changes after the heal, and the final reads
//	input.go                          the forms of inputs
//	side_task.go                      inputs that are not operations on data
//
// The other files each handle one kind of input, or one way to send it. Most side tasks are in
// package sidetask.
package client
