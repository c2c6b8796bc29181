// Package report shows a simulated cluster to people: its traffic in a trace, its nodes in the HTML
// view, and its faults, failovers and migrations in a timeline. Nothing in it affects a run.
package report
