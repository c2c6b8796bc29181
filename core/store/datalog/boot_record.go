package datalog

import "github.com/ember-cluster/ember/core/wire"

// KindBoot is the kind of a record whose body is a BootRecord. The last one in a log applies.
const KindBoot Kind = 18

// BootRecord describes one boot (one run of the process) of a member of a replicated shard. After a
// restart it shows whether the log may have lost entries that the node had acknowledged.
type BootRecord struct {
	// Boot is the number of the boot. One that has not begun to replicate repeats the number that
	// it has found.
	//
	// Since is the earliest boot since which the log has lost no acknowledged entry.
	Boot, Since uint64
	// Whole is set if the node writes every entry to the log before it acknowledges it. If so,
	// Synced means that it also syncs the entry first, and Ended that it shut down cleanly and
	// wrote nothing after this record.
	Whole, Synced, Ended bool
	// Void is set while the data are incomplete, because a full sync has not finished.
	Void bool
}

const (
	bootWhole = 1 << iota
	bootSynced
	bootEnded
	bootIncomplete
)

// Append appends the binary form: Boot, Since and an unused number as uvarints, then a byte with the
// bits Whole, Synced, Ended and Void, lowest first.
func (b *BootRecord) Append(dst []byte) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(wire.AppendUvarint(dst, b.Boot), b.Since), 0)
	flags := byte(0)
	for i, set := range [...]bool{b.Whole, b.Synced, b.Ended, b.Void} {
		if set {
			flags |= 1 << i
		}
	}
	return append(dst, flags)
}

// DecodeBootRecord decodes the body of a record. The error is a *wire.Error.
func DecodeBootRecord(body []byte) (BootRecord, error) {
	reader := wire.NewReader(body)
	b := BootRecord{Boot: reader.Uvarint(), Since: reader.Uvarint()}
	reader.Uvarint() // earlier releases have the ID of the system's boot here
	flags := reader.Uint8()
	b.Whole = flags&bootWhole != 0
	b.Synced = flags&bootSynced != 0
	b.Ended = flags&bootEnded != 0
	b.Void = flags&bootIncomplete != 0
	if flags >= bootIncomplete<<1 {
		reader.Fail(wire.Malformed)
	}
	if err := reader.Finish(); err != nil {
		return BootRecord{}, err
	}
	return b, nil
}

// SinceAt returns the value of Since for the next boot, given that boot's number. It is the new boot
// itself unless the record proves that nothing was lost. Only a sync proves that: even without a reboot,
// a volume that is detached loses what the page cache had.
func (b *BootRecord) SinceAt(boot uint64) uint64 {
	keptTail := b.Synced || b.Ended
	if b.Boot+1 == boot && b.Whole && keptTail {
		return b.Since
	}
	return boot
}
