// Package disk implements storage.Directory with operating system files. It is an implementation
// package and no API: its names can change in any release.
//
// A directory belongs to one process. Open takes an advisory lock (flock) on a hidden file in it,
// which the kernel releases however the process ends. File.Sync uses fdatasync where available.
// Reserve writes zeros, because only blocks that have already been written can be overwritten
// without changing the file's metadata.
package disk
