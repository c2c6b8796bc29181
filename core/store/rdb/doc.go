// Package rdb reads and writes Redis's serialization format: the payloads of DUMP and RESTORE, and
// whole RDB files (dump.rdb). It is an implementation package and no API: its names can change in
// any release.
//
//	payload   type │ value │ RDB version 2 B │ CRC-64 8 B
//	file      "REDIS0010" │ opcode … │ type │ key │ value │ … │ 255 │ CRC-64 8 B
//
// Redis serializes each value in its in-memory encoding, of which there are many, and reads the
// encodings of all earlier versions. This package reads them all too. By default it writes what
// Redis 7.0 can read, except for hashes with expiring fields; see [Format].
//
// The reader never allocates more than the input could decode to, whatever lengths the input
// claims. It reads a file's large collections in parts.
//
// Sources: rdb.c, listpack.c, ziplist.c, intset.c, zipmap.c and t_stream.c of Redis 7, and rdb.h of
// Valkey 9.
package rdb
