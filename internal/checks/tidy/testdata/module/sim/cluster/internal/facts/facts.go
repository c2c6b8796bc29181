// Package facts is what the actors report.
package facts
