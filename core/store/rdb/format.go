package rdb

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Format names the oldest server that must be able to read a file or payload. The zero value is
// Redis70.
type Format string

// The formats, which are also the values of the setting rdb-format.
const (
	// Redis70 is read by all later servers too, unless a hash has expiring fields. Such a hash has
	// the encoding of Redis74. Only payloads keep the active times of stream consumers.
	Redis70 Format = "redis-7.0"
	// Redis74 keeps everything.
	Redis74 Format = "redis-7.4"
	// Valkey9 keeps everything.
	Valkey9 Format = "valkey-9"
)

// header returns the start of a file, and the version in the footer of a payload.
func (f Format) header() (magic string, number uint16) {
	switch f {
	case Redis74:
		return "REDIS0012", 12
	case Valkey9:
		return "VALKEY080", valkeyVersion
	}
	return "REDIS0010", version
}

// streamType returns the type byte of a stream.
func (f Format) streamType() byte {
	if f == Redis74 || f == Valkey9 {
		return typeStream72
	}
	return typeStream7
}

// activeTimesTag begins an extension that follows a typeStream7 in a payload: the active time of
// each consumer, 8 B each. Redis ignores it, as it does all bytes before the footer.
const activeTimesTag = "ember-active"

// appendActiveTimes appends that extension, unless a reader would assume the right times without
// it.
func appendActiveTimes(dst []byte, stream keyspace.StreamView) []byte {
	extended, needed := append(dst, activeTimesTag...), false
	for group := range stream.Groups(nil) {
		for consumer := range group.Consumers(nil) {
			extended, needed = binary.LittleEndian.AppendUint64(extended, uint64(consumer.Active)), needed || consumer.Active != consumer.Seen
		}
	}
	if !needed {
		return dst
	}
	return extended
}
