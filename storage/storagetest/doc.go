// Package storagetest tests the contract of storage.Directory and storage.File, and the log on top
// of them. Every implementation must pass Run. It is an implementation package: its exported names
// keep working, but new programs should not use them.
package storagetest
