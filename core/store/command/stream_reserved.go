package command

import (
	"bytes"
	"iter"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// XNACK and XADD IDMP keep their state in consumers and groups with reserved names, which clients
// neither see nor name. The data log, replication, migration and RDB files therefore carry that
// state in the formats that they already have.

const (
	reservedPrefix = "\x00ember:"
	// afterReserved is the first name after all reserved ones.
	afterReserved = "\x00ember;"

	errReservedName Error = `ERR Names of groups and consumers must not begin with "\x00ember:"`
)

func isReserved(name []byte) bool { return bytes.HasPrefix(name, []byte(reservedPrefix)) }

// allowName reports whether a client may create a group or consumer, or writes an error reply.
func (c *Context) allowName(name []byte) bool {
	if isReserved(name) {
		c.fail(errReservedName)
		return false
	}
	return true
}

// groupNamed returns a group that clients can see.
func groupNamed(stream keyspace.StreamView, name []byte) (keyspace.StreamGroup, bool) {
	if isReserved(name) {
		return keyspace.StreamGroup{}, false
	}
	return stream.Group(name)
}

// groupsOf returns the groups that clients can see. It does not visit the others.
func groupsOf(stream keyspace.StreamView) iter.Seq[keyspace.StreamGroup] {
	return func(yield func(keyspace.StreamGroup) bool) {
		for group := range stream.Groups(nil) {
			if isReserved(group.Name) {
				stream.Groups([]byte(afterReserved))(yield)
				return
			}
			if !yield(group) {
				return
			}
		}
	}
}

// groupCount returns the number of groups that clients can see.
func groupCount(stream keyspace.StreamView) int {
	count := stream.GroupCount()
	for group := range stream.Groups([]byte(reservedPrefix)) {
		if !isReserved(group.Name) {
			break
		}
		count--
	}
	return count
}

// consumersOf returns the consumers that clients can see.
func consumersOf(group keyspace.StreamGroup) iter.Seq[keyspace.StreamConsumer] {
	return func(yield func(keyspace.StreamConsumer) bool) {
		for consumer := range group.Consumers(nil) {
			if !isReleased(consumer.Name) && !yield(consumer) {
				return
			}
		}
	}
}

// consumerCount returns the number of consumers that clients can see.
func consumerCount(group keyspace.StreamGroup) int {
	if _, found := group.Consumer(releasedConsumer); found {
		return group.ConsumerCount() - 1
	}
	return group.ConsumerCount()
}

// storedMask cuts a stored number down to one that cannot overflow, because RESTORE can store any.
const storedMask = 1<<40 - 1

// storedNumber returns a counter or setting that is stored as the seen time of a reserved consumer.
func storedNumber(group keyspace.StreamGroup, name []byte) int64 {
	return consumerOf(group, name).Seen & storedMask
}
