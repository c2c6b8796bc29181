// Package progress shows a progress bar below the output of a tool, if that goes to a terminal.
package progress
