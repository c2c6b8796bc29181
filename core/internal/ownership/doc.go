// Package ownership decides which slots' keys a shard keeps.
//
// Every copy of a slot has an epoch that is never reused. The configuration lists the copies that
// must be kept (topology.Placement). A shard stores the epoch of the copy that it has in a label
// (keyspace.Label), in the same log as the keys. [Reconcile] compares the two:
//
//	the label                                  action
//	has the listed epoch                       activate: keep the keys
//	is newer than the configuration            none
//	dates from before `recover`, and has keys  none: the copy is an orphan
//	has another epoch than the listed one      open: delete the keys, and take that epoch
//	is not listed                              drop: delete the keys, and leave a tombstone
//
// A node needs no history for this, so it may miss any number of configurations. Only a primary
// that serves carries out the result, and its replicas receive that as ordinary mutations.
//
// A label can be newer than the listed epoch if a replica changes shards and takes over before its
// full sync. Its copy is then that of a migration to its previous shard.
//
// Nothing waits for a label to be durable. A log loses only its tail: if it loses a label, it also
// loses all keys written under it, the old label is back, and the next primary does the same again.
//
// A node uses a slot only if its label has the listed epoch. After `recover` that may never happen,
// because the configuration may lack changes that the shards have acted on. The owner then refuses
// the slot, and the shard with the orphan adopts it once an operator assigns the slot there.
//
// upgrade.go raises the cluster's format level. old_record.go reads the records of the level without labels.
package ownership
