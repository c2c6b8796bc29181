// Package wal keeps a node's two write-ahead logs on disk. The node log holds its identity and the
// cluster configuration, and the data log holds its keys.
//
// The event loop appends to a Log, which writes to the page cache. Each Log has a goroutine that
// syncs it as appendfsync asks, removes released records, and reopens it after a disk error. The
// package also names the files in a node's directory, and explains to the operator why a log cannot
// be read. The file format belongs to package storage.
//
// Package logdriver decides when a Log syncs, and syncer.go does it. The node then receives an
// event that reports the records as persisted. Under appendfsync always, its replies wait for that.
package wal
