// Package story tells a run as a report and as a sequence diagram, for every kind of simulation. It
// never affects the run. It is an implementation package and no API: its names can change in any
// release.
//
//	the plan, the clients' operations ───────────────┐
//	HTTP, gRPC, Redis and SQL of services ──► Log ───┼─► Tell ─┬─► Text: the report
//	the records of step functions ──────────► Trace ─┘         └─► Steps: the page's diagram
//
// Tell first finds the operations that conflict. It then gives each line a link to the failure, by
// which package timeline chooses among them.
//
// In a [Log], a call's cause is the HTTP request whose handler has made it, or has started the
// goroutine that made it. The patched runtime passes that along. In a [Trace], a message's cause is
// the event in which it was sent.
//
//	story.go       the run, and its two forms
//	operations.go  the operations, and which of them conflict
//
//	log.go         the calls of services; http.go, arrival.go and redis.go read them
//	traffic.go     the calls that are read from the wire, and the sizes of other traffic
//	suspects.go    guesses which calls explain the failure
//	omit.go        leaves out polls and an uneventful start-up
//	lines.go       the calls in the report, which abbreviates statements
//	steps.go       the calls in the diagram, in full
//
//	trace.go       the events and messages of step functions
//	causes.go      follows the messages back from the failure
//	repeats.go     folds heartbeats and retries
//	messages.go    the rows of the messages
//	hosts.go       what the hosts have done and reported
//	losses.go      the writes that a power loss has destroyed
//	payload.go     formats a message that no sim.Describer knows
//
// # Limits
//
//   - A report is cut to 120 lines for step functions or calls of gRPC, and otherwise to 60.
//   - A message has the time when it was sent, and its line says if it arrives late.
//   - Calls of gRPC and of HTTP libraries other than net/http are read from the first 64 MB that
//     the hosts write, so a fault may have kept such a request or reply from arriving.
//   - After a data race or a fatal error of the runtime, the host's last log lines may be missing.
//     If the race or error is in the test's own process, the report has only the faults, the inputs
//     and the stack.
//   - The Antithesis SDK reports each outcome of an assertion once in a process, so the counts are
//     those of processes and not of calls.
//   - A request shows the time when it was sent, and any other call the time when it was handled.
//     "Perhaps" marks a guess about which of several concurrent requests caused a call.
//   - A call of net/http shows the status, Idempotency-Key and the start of the bodies. Protobuf
//     appears by the numbers of its fields, and Kafka's fetches are not shown. An SQL write outside
//     a transaction ends with ", committed".
//   - Traffic that the package cannot read appears as the connections, datagrams and bytes from one
//     fault to the next.
package story
