// Package portable has the test that Ember and the module integration, with their tests, build for
// macOS and Windows. It type-checks the sources, which costs a small fraction of compiling them for
// each system. It runs with the build tag external.
package portable
