package node

import (
	"bytes"
	"math"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/dumplog"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
)

// dumpSaver saves and loads the dump of a node with Storage.SavesDumps. Like embernode, it fetches
// the file as a client of its own node. The file replaces the previous one atomically, and no disk
// fault but a wipe affects it.
type dumpSaver struct {
	// client is the driver's connection while fetching is set.
	client   core.ClientID
	fetching bool
	received []byte
	// next is the dump that is being saved.
	next *dumpFile
	// last is for the event that ends loading.
	last uint64
}

// dumpFile is a dump, and the node and the cluster that it is of.
type dumpFile struct {
	bytes   []byte
	node    topology.NodeID
	cluster topology.ClusterID
}

// dumpStream stands for the driver's connection, which has no stream.
const dumpStream transport.StreamID = math.MaxUint64

// dumpRequest asks for the file. Its last command has the ordinal dumpOrdinal.
const (
	dumpRequest = "REPLCONF capa eof rdb-only 1\r\nSYNC\r\n"
	dumpOrdinal = 2
)

// beginDump asks the node for its keys.
func (d *driver) beginDump() {
	s := &d.dump
	s.client = d.conns.open(dumpStream)
	s.fetching = true
	s.received = nil
	s.next = &dumpFile{}
	d.step(&core.ClientOpened{Client: s.client, Trusted: true})
	d.step(&core.ClientBatch{Inputs: []core.ClientInput{{Client: s.client, Bytes: []byte(dumpRequest)}}})
}

// identifyDump records whose keys the next dump has.
func (d *driver) identifyDump() {
	d.dump.next.node = d.node.ID()
	d.dump.next.cluster = d.node.State().Cluster
}

// receiveDump carries out an effect, and returns true, if it is for the driver's connection.
func (d *driver) receiveDump(effect *core.Effect) bool {
	s := &d.dump
	if !s.fetching || effect.Client != s.client {
		return false
	}
	switch effect.Kind {
	case core.Reply:
		s.received = append(s.received, effect.Bytes...)
		if bytes.HasPrefix(s.received, []byte("+OK\r\n-")) {
			d.host.After(0, tokenDumpEnds)
		}
	case core.ReplyAndDrain:
		s.received = append(s.received, effect.Bytes...)
		d.drainLater(s.client)
	case core.CloseClient:
		d.closeDumpClient()
		d.host.After(d.syncTime(), tokenDumpEnds)
	default:
		return false
	}
	return true
}

func (d *driver) closeDumpClient() {
	d.dump.fetching = false
	d.conns.close(dumpStream)
	d.forgetDrain(d.dump.client)
}

// endDump keeps the file if it is complete, and reports the outcome.
func (d *driver) endDump() {
	s := &d.dump
	if s.fetching { // the node has refused
		d.closeDumpClient()
		d.step(&core.ClientClosed{Client: s.client})
	}
	_, reply, _ := bytes.Cut(s.received, []byte("$EOF:"))
	mark, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	file, complete := bytes.CutSuffix(rest, mark)
	if !complete || len(mark) == 0 {
		d.step(&core.DumpSaved{Reason: "aborted"})
		return
	}
	s.next.bytes = file
	d.group.dumps[d.index] = s.next
	if d.env.Facts.Unchecked { // the driver has not observed the SYNC
		d.identifyDump()
	}
	d.facts.DumpSaved.Emit(file)
	d.step(&core.DumpSaved{})
}

// openDump converts the node's dump, if it has one, into the records that it will load. A dump from
// before a wipe is gone, and the operator deletes one from a cluster that the node has left.
func (d *driver) openDump() error {
	file, l := d.group.dumps[d.index], &d.data
	if !d.storage.SavesDumps || file == nil || file.node != d.node.ID() || file.cluster != d.node.State().Cluster {
		return nil
	}
	converter := dumplog.Converter{
		Reader: rdb.NewFileReader(bytes.NewReader(file.bytes), int64(len(file.bytes))), State: d.node.State(), Node: d.node.ID(),
		Write: func(_ uint64, record []byte) error {
			l.unloaded = append(l.unloaded, bytes.Clone(record))
			l.size += int64(len(record))
			return nil
		},
	}
	err := converter.Convert(d.host.Wall())
	if err == nil {
		d.dump.last, err = converter.End()
	}
	d.facts.Dump = &facts.Dump{}
	return err
}
