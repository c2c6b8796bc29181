// Package cli dispatches embernode's command line. Its tests are in package realnodetest.
package cli
