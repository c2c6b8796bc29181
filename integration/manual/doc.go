// Package manual has the test that runs the Go code of the README and of the pages about Ember's
// libraries. It copies each page into a new module that points at this repository, as a reader
// would. To cover another page, add it to pages.
//
// A block fenced as "go" is one of these:
//
//   - A program, which starts with "package main". It is run and must exit with status 0.
//   - A test file, which starts with another package clause.
//   - Declarations. They share one package with the page's test files, and its tests are run.
//   - Statements. They are run in a function that returns an error, and may use the variables t,
//     ctx and dir, a temporary directory.
//
// Declarations and statements get their imports from the table imports. If the line before a block
// is "<!-- fails: TEXT -->", the block's test must fail and print TEXT. If it is
// "<!-- from: FILE -->", the block is not run, but must be part of that file, which has its own
// tests. A line "// ..." stands for lines that the block leaves out.
//
// The table furtherTests adds tests that a page does not show to the page's package.
//
// The simulator's start page is a tutorial, whose blocks name their files. It has a test of its
// own.
package manual
