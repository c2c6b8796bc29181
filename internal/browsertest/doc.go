// Package browsertest opens pages in headless Chromium, so that tests can check what a user sees:
// what is drawn, how keys work, and that the console has no errors.
//
// The package is empty without the build tag external, because the browser driver is slow to
// compile. See package longtest.
package browsertest
