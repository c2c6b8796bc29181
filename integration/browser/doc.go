// Package browser has the tests that open the simulator's pages in headless Chromium, and check
// what a user sees: what is drawn, how keys work, and that the console has no errors. One of them
// also makes the pictures of the manual.
//
// They have the build tag external, because the browser driver is slow to compile.
package browser
