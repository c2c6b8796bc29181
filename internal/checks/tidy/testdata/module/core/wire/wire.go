// Package wire is vocabulary.
package wire
