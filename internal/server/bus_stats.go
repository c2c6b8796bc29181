package server

import (
	"strconv"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/transport/udp"
)

// stats returns INFO's counters of dropped and rejected bus traffic, summed over all ports.
func (b *bus) stats() []command.Field {
	var sockets udp.Counters
	for _, port := range b.sockets {
		c := port.Counters()
		sockets.DatagramsDropped += c.DatagramsDropped
		sockets.DatagramsTooLong += c.DatagramsTooLong
		sockets.StreamsTooSlow += c.StreamsTooSlow
		sockets.StreamsTooMany += c.StreamsTooMany
	}
	fields := []command.Field{
		busField("datagrams_unsent", sockets.DatagramsDropped),
		busField("datagrams_too_long", sockets.DatagramsTooLong),
		busField("streams_too_slow", sockets.StreamsTooSlow),
		busField("streams_too_many", sockets.StreamsTooMany),
		busField("sealed", uint64(min(len(b.sealed), 1))),
	}
	if b.tls.Load() != nil {
		fields = append(fields, busField("tls_failures", b.tlsFailures.Load()))
	}
	if len(b.sealed) == 0 {
		return fields
	}
	plain := uint64(0)
	for _, port := range b.sealed {
		plain += port.Plain()
	}
	refused := b.refusals()
	fields = append(fields, busField("taken_unsealed", plain), busField("refused", refused.Refused()))
	for kind, count := range refused {
		fields = append(fields, busField("refused_"+seal.Kind(kind).Word(), count))
	}
	return append(fields, busField("unexpected", unexpectedRefusals(&refused)))
}

// unexpectedRefusals counts the rejections that no restart of a node explains.
func unexpectedRefusals(refused *seal.Counters) (total uint64) {
	for kind, count := range refused {
		if !followsRestart(seal.Kind(kind)) {
			total += count
		}
	}
	return total
}

// refusals sums the rejection counters of all sealed ports. Any goroutine may call it.
func (b *bus) refusals() (refused seal.Counters) {
	for _, port := range b.sealed {
		for kind, count := range port.Counters() {
			refused[kind] += count
		}
	}
	return refused
}

func busField(name string, value uint64) command.Field {
	return command.Field{Name: "cluster_bus_" + name, Value: strconv.FormatUint(value, 10)}
}
