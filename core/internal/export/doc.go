// Package export sends RDB files to clients (SYNC). A piece is produced only
// when the previous one has drained, which bounds memory and the delay for other clients:
//
//	SYNC ─► $EOF:delimiter ─► piece ─► ClientDrained ─► piece ─► … ─► delimiter, close
//
// The file is a snapshot as of the SYNC, because rdb.Snapshot sees each mutation before it is
// applied.
package export
