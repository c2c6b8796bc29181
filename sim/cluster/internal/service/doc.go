// Package service measures what the clients of a run get: outages, latencies and failed requests.
//
// A run with a probe, such as that of a scenario file, finds the outages in the probe's writes. Any
// other run finds them in the nodes: no member is a primary that would execute a write, an in-sync
// replica is stopped or cut off from it, or it waits for a commit.
//
// The report names these causes of an outage, also if they begin during it:
//
//   - each fault of a member of the shard, and of the voters if the faults strike half of them
//   - a client's CLIENT PAUSE
//
// Without one of those it names a fault of a member that has just ended, a handover, or else what
// the primary waits for and any other fault. Otherwise it says "for no known cause".
//
// A request can take longer than any outage, because its client must also find the primary, or
// because its own slot is migrating. Latency leaves out blocking commands and failed requests.
//
// The probe always knows the primary, but shares the network faults of the clients, so a shard that
// none of them reaches has an outage. Its values are one byte long. If only some clients are cut
// off, or only large values fail, that shows only in the clients' measures.
package service
