// Package backup implements `embernode backup-cluster` and `restore-cluster`. Both are clients of a
// running cluster: [Take] copies all its keys out, and [Restore] copies them in.
package backup
