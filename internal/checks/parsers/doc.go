// Package parsers has the test that gives each of Ember's parsers very long and very deep inputs. A stack
// overflow ends a Go process, and no memory limit counts the stack, so every recursion over input
// needs a bound. Add a row for a new parser.
//
// Each parser's own package fuzzes what it makes of short inputs.
package parsers
