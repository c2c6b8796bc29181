// Package save implements SAVE, BGSAVE, LASTSAVE and the save points. With a data log, the data are
// saved as soon as the log is synced. If the driver writes RDB files, a save also writes one
// (dump.go). Without a data log, the save points trigger that (points.go). It also implements
// SHUTDOWN (stop.go), which may have to save.
package save
