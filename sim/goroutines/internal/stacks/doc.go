// Package stacks turns the stacks of a simulated program into the text of a report. It keeps no
// state and changes no run.
//
// [CallSite] and [Culprit] name the place in the program that a stack is about. A [Snapshot] has
// all goroutines of a process, and finds deadlocks among them. [Diagnose] reads the failures that
// the runtime prints itself.
package stacks
