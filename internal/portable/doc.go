// Package portable has the test that the whole module, with its tests, builds for macOS and
// Windows. It type-checks the sources, which costs a small fraction of compiling them for each
// system.
package portable
