// Package storagetest tests the contract of storage.Directory and storage.File, and the log on top
// of them. Every implementation must pass Run. It is an implementation package and no API: its
// names can change in any release.
package storagetest
