// Package aof converts the append-only files of Redis and Valkey to an RDB file, so that a node can
// load them like a dump.
//
//	manifest ─► base file, incremental files ─► commands ─► a keyspace in memory ─► RDB file
//
// The keyspace is in standalone mode, because the commands may use any database and any combination
// of keys. The conversion never changes the files.
//
// A logged command has already succeeded, so it means what it did on the server, and not what it
// would do for a client of Ember:
//
//   - Nothing expires during the replay, because the server logs each deletion.
//   - XADD IDMP with the ID * was a duplicate and adds nothing. With another ID, it adds an entry.
//   - LIMIT of XADD and XTRIM is ignored, because the threshold says what was trimmed.
//   - XSETID and XGROUP restore any state that a stream can have, such as overflowed counters.
//   - Valkey's expiry times of fields are lowered to keyspace.MaxFieldTime.
//   - SORT with BY and ALPHA keeps the order of elements whose weights are equal.
//   - The server's settings apply: rename-command, and those of settings.TypeSettings.
//   - Some arguments are translated, where the servers' arithmetic overflows (translate.go).
//
// Any other error reply stops the conversion, although Redis would ignore it, because the keys
// would differ from the server's.
//
// Once a node has the keys, a Location keeps Redis from starting on the outdated files.
//
// Source: aof.c and t_stream.c of Redis 7, and cluster_migrateslots.c of Valkey 9.
package aof
