// Package report shows a simulated cluster to people: its traffic in a trace, its nodes in the HTML
// view, and its failovers and migrations in a story. Nothing in it affects a run.
package report
