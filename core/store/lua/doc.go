// Package lua is a Lua 5.1 interpreter that runs a program in time slices. It is an implementation
// package and no API: its names can change in any release.
//
// A chunk is compiled to register-based bytecode. All execution state is plain data (frames and
// values), with no goroutine and no Go stack of its own. A run can therefore be suspended between
// any two instructions, or in the middle of a pattern match, and later resumed or abandoned:
//
//	Compile ──► Start ──► Run(work) ──► done: results or a failure
//	                        ▲    └────► suspended: the caller does other work ──┐
//	                        └───────────────────────────────────────────────────┘
//
// The files, in the order in which they process a chunk:
//
//	compile.go            the compiler, and the memory that it reuses
//	lexer.go, parser*.go  source to syntax tree (syntax.go), with name resolution
//	generate*.go          syntax tree to instructions (code.go)
//	execute*.go           the interpreter loop; metamethod.go has the slow paths
//	call.go, coroutine.go call frames and coroutines; failure.go unwinds them on an error
//	library_*.go          the standard library
//
// The language is specified at https://www.lua.org/manual/5.1/. Error messages match Lua 5.1,
// because programs inspect them. So does the iteration order of pairs: table.go follows "The
// Implementation of Lua 5.0" (Ierusalimschy, de Figueiredo, Celes, 2005).
//
// # Limits
//
// Each instruction costs one unit of work. Allocations, comparisons and library functions are also
// charged for the bytes and elements that they process.
//
// Strings, tables and stacks are counted against a memory limit as they grow. When the total
// reaches the limit, the machine measures what is still reachable (memory.go), and fails the run
// only if that exceeds the limit too.
package lua
