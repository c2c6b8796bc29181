package datalog

// Numbers is the state recovered from a log, with which the writer continues it.
type Numbers struct {
	// Epoch is the highest epoch seen, and Next the number of the next mutation.
	Epoch, Next uint64
	// Void is set if the log ends in an unfinished rewrite with a gap, which recovery discarded.
	Void bool
	// OldCopy is set besides if that rewrite is a full sync. The data are then a complete state of
	// the shard, from before the full sync.
	OldCopy bool
	// Tie is the last ownership record.
	Tie Ownership
	// Life is the last boot record.
	Life BootRecord
	// Past is the shard's replication history, as far as the log has it.
	Past RecoveredEntries
	// Dumped is the position of the dump from which the log was made, if no key has changed since.
	Dumped AppliedPosition
}

// logState is Numbers with plain names, which the exported fields cannot be given.
type logState struct {
	epoch, next               uint64
	endsInGap, endsInFullSync bool
	ownership                 Ownership
	boot                      BootRecord
	entries                   RecoveredEntries
	dumped                    AppliedPosition
}

func (s *logState) numbers() Numbers {
	return Numbers{
		Epoch: s.epoch, Next: s.next, Void: s.endsInGap, OldCopy: s.endsInFullSync,
		Tie: s.ownership, Life: s.boot, Past: s.entries, Dumped: s.dumped,
	}
}
