// Package notices tells clients that slots have a new primary. A client asks for that with CLIENT
// MAINT_NOTIFICATIONS, and then gets the push that Redis Software sends:
//
//	SMIGRATED id [[source, target, slots] ...]    as in ["10.0.0.1:6379", "10.0.0.4:6379", "0-99,512"]
//
// A notice is advice. A client that misses one follows redirects as before, so a node sends none
// wherever a library would harm a command in reaction. Libraries ask for notices by default, and
// these rules follow from what node-redis 6.4, go-redis 9.24 and redis-py 7.4 do with one:
//
//   - Only the source sends a notice, unless a replica has taken over from it. Then every node does.
//     node-redis stops sending to the source, and fails the commands that the source does not answer
//     within five seconds. Only the source knows whether that would hit a blocked command, so it
//     leaves out the hosts of clients that block.
//   - A READONLY connection gets no notice from the source. node-redis would close its connection to a
//     source that it has come to use as a replica, and go on routing reads to it.
//   - A source without slots leaves node-redis to its redirects. The notice and a redirect would both
//     close the connection, and whichever comes second raises an error.
//   - A notice waits until the slots have been stable for a moment. A busy client has then followed a
//     redirect, so that the notice does not race with its reload of the slots.
//   - All nodes give a failover the same ID, because libraries use it to handle a notice only once.
//   - With useReplicas, node-redis raises an error for a target that it knows as a replica. Only the
//     replicas can recognize such a client, so they send it an empty notice with that ID at once.
//   - No notice is sent while a slot is unassigned, because node-redis cannot apply it then.
//   - go-redis ignores a notice whose source is another node, and otherwise at most reloads all
//     slots. So after a takeover it gets a single entry, which names the sender as the source. It gets
//     no other notice, because an unread push hides from its pool that a node has closed the connection,
//     and each step of a rolling restart would then fail commands.
//   - redis-py gets none. It reloads the slots within whichever command reads the notice, and may ask
//     the silent node first. Commands for healthy shards would then hang. CLIENT
//     MAINT_NOTIFICATIONS refuses its handshake, which it tolerates.
//
// A node also sends none to a connection that subscribes, monitors or has CLIENT REPLY OFF, or if
// it knows no address that the client could use. The addresses are those of a redirect on that
// connection, whatever MOVING-ENDPOINT-TYPE says. CLIENT MAINT_NOTIFICATIONS OFF and RESET end the
// notices. Ember never sends SMIGRATING, MOVING or the other pushes of Redis Software.
package notices
