package node

import (
	"errors"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/storage"
)

// logRead is an unanswered request of core.Options.ReadLog.
type logRead struct {
	request, first uint64
	bytes          int
}

// readLog implements core.Options.ReadLog. A read takes as long as a sync, so that the log may be
// released, fail or be turned off meanwhile.
func (d *driver) readLog(request, first uint64, bytes int) {
	d.reads = append(d.reads, logRead{request, first, bytes})
	d.host.After(d.host.DiskLatency(), tokenRead)
}

// endRead answers the oldest request.
func (d *driver) endRead() {
	read := d.reads[0]
	d.reads = d.reads[1:]
	records, err := d.data.log.Read(read.first, read.bytes)
	event := &core.DataRead{Request: read.request, Records: records}
	if err != nil && !errors.Is(err, storage.ErrNoRecord) {
		event.Reason = err.Error()
	}
	d.step(event)
}
