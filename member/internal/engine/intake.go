package engine

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// An intake passes on the records of entries and pages, at a replica or in a replay. It omits a slot's
// entries until the pages have brought that slot; see cursor.
type intake struct {
	// awaited are the slots that the pages have yet to bring.
	awaited slots.Set
	// take gets each record that has an effect. Its data are borrowed.
	take func(record) error
}

var noSlots, allSlots = slots.Set{}, slots.All()

func (i *intake) takeEntry(data []byte) error { return i.takeRecords(data, &i.awaited) }

func (i *intake) takePage(data []byte) error { return i.takeRecords(data, &noSlots) }

func (i *intake) takeRecords(data []byte, ignored *slots.Set) error {
	for in := wire.NewReader(data); in.Len() > 0; {
		next, err := readRecord(&in)
		switch {
		case err != nil:
		case next.kind == arrivedRecord:
			arrived := wire.NewReader(next.data)
			i.awaited = i.awaited.Subtract(readSet(&arrived))
			err = arrived.Finish()
		case !next.kind.hasSlot() || !ignored.Contains(next.slot):
			err = i.take(next)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
