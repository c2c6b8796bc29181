// Package storage provides a segmented write-ahead log of checksummed records, and the small file
// interface that the log is built on. It is part of Ember's supported API.
//
// # The file interface
//
// Directory and File are the part of a file system that the log needs. Package internal/disk
// implements them with operating system files, and storage/disksim in memory, with crashes and
// faults for the simulator. Both pass the contract tests in internal/testing/storagetest.
//
// # The log
//
// A Log is a sequence of records in segment files. Record positions and segment numbers both start
// at 1:
//
//	ember-000007.wal     ember-000008.wal     ember-000009.wal
//	┌───┬─┬──┬───┬──┐    ┌───┬─┬───┬──┬──┐    ┌───┬─┬──┬─┬──┬ ─ ─ ─ ┐
//	│hdr│S│41│42 │43│    │hdr│S│44 │45│46│    │hdr│S│47│M│48│ zeros
//	└───┴─┴──┴───┴──┘    └───┴─┴───┴──┴──┘    └───┴─┴──┴─┴──┴ ─ ─ ─ ┘
//
// A segment starts with a 32-byte header. All integers are little-endian:
//
//	 0          8           16        24      28      32
//	┌──────────┬───────────┬─────────┬───────┬───────┐
//	│ EMBERLG1 │ number    │ salt    │ zero  │ check │
//	└──────────┴───────────┴─────────┴───────┴───────┘
//
// Frames follow the header. A frame is a record, a start (S) or a mark (M). A start is the first
// frame of a segment and holds the position and checksum from which the segment continues. A mark
// only records the durable position:
//
//	 0      1      4        8          16        24        28      32        32+length
//	┌──────┬──────┬────────┬──────────┬─────────┬─────────┬───────┬──────────┐
//	│ kind │ zero │ length │ position │ durable │ content │ check │ record   │
//	└──────┴──────┴────────┴──────────┴─────────┴─────────┴───────┴──────────┘
//
// The fields are:
//
//   - position: the record's position or, in a start or a mark, that of the preceding record.
//   - durable: the log's durable position when the frame was written.
//   - content: the running CRC-32C of all records so far. A frame is therefore valid only after
//     exactly the records that preceded it when it was written.
//   - check: the CRC-32C of the frame's first 28 bytes, seeded with the segment's number and salt
//     and the frame's offset. A frame is therefore valid only where it was written, never inside a
//     client's value or in a renamed or recycled file.
//
// # Torn tail or damage
//
// A crash can lose any part of the unsynced data. The file system writes pages in any order, so a
// later record may be intact while an earlier one is not. Synced data survives. When recovery does
// not find record p, there are two possibilities. If p was never synced, the rest is a torn tail
// and is truncated. If p was synced, the disk has damaged it, and the log is rejected with a
// DamageError.
//
// The frames show which case applies: a frame with durable ≥ p proves that p was synced. Recovery
// searches for such a frame at every offset after the bad one, in the same and all later segments:
//
//	                  bad                              bad
//	      ┌───┬───┬───┬╳╳╳┬───┐            ┌───┬───┬───┬╳╳╳┬───┬───────────┐
//	      │ 1 │ 2 │ 3 │ 4 │ 5 │            │ 1 │ 2 │ 3 │ 4 │ 5 │ 6         │
//	      └───┴───┴───┴╳╳╳┴───┘            └───┴───┴───┴╳╳╳┴───┴───────────┘
//	durable 0   0   2   3   3        durable 0   0   2   3   3   4 ≥ 4
//	      4 and 5 are torn: truncate       4 was synced: damage
//
// The rule is sound. No frame with durable ≥ p is written before p is synced, so a crash of a disk
// that keeps synced data never causes a DamageError. The bad frame is then at or after the end of
// the synced data, so truncating there loses none of it.
//
// The frames detect all damage except to the data of the last sync, which no later frame covers. To
// make that case rare, a Sync that leaves the log idle appends a mark, which the next Sync makes
// durable. Truncated records cannot reappear: in the diagram, the old record 5 is not valid after a
// different record 4.
//
// # The end file
//
// A shortened log looks like one that was never longer. To detect that, the file ember.end holds a
// segment header (number 0) and one mark per Sync with the durable position. Recovery rejects a log
// that ends before that position or has different records there, and a directory in which only the
// end file remains.
//
// The end file is not synced, because that would roughly double the time of a Sync. It is never
// ahead of the log. It is current as long as the operating system keeps running, and may lack the
// last few seconds after a power failure.
//
// ReadLog reports what is left of a damaged log, and LogOptions.CutDamage continues from there.
//
// # Formats
//
// The current format is 2, for both the node log (named ember) and the data log (named data). In
// format 1 (until commit 967e382) there is no ember.end, and segments have names like
// ember-000007.log, which log cleanup jobs tend to delete. The segments' contents are the same in
// both formats.
//
//   - This package opens both formats. It upgrades format 1 by renaming the files, in an order that
//     leaves a complete log at every step.
//   - A program that knows only format 1 rejects a format 2 directory ("format version '2', this
//     program reads version '1'"). That is the purpose of the guard file ember-000001.log, which
//     has a version 2 header and no data. Without it, the program would find no segments and start
//     an empty log.
//   - A program that knows format 2 but not the data log opens the directory, keeps its keys only
//     in memory and leaves the data log untouched.
//
// The contents of the records are versioned separately; see packages core and core/store/datalog.
//
// # Order of operations
//
//   - A file gets its final name only when its content is durable; until then the name ends in
//     ".new". A segment that is empty or has a bad header is therefore damaged.
//   - A new segment can start while the previous one still has unsynced records. Sync syncs the
//     older segment before it reports any record of the newer one as durable.
//   - Release removes whole segments, oldest first, and syncs after each removal, so the remaining
//     numbers never have a gap.
//   - Before recovery returns, it makes the truncation and every record that it reported durable.
//     To do so it copies each segment whose frames are not known to be durable and renames the copy
//     over the original.
//   - An error from Append or Sync fails the log, because the state on disk is then unknown until
//     the log is opened again (with Reopen, in the same process). In particular, a failed fsync can
//     leave pages that are readable but not on disk, and that the next fsync does not write
//     (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
package storage
