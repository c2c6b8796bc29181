// Package browsertest opens pages in headless Chromium, so that tests can check what a user sees:
// what is drawn, how keys work, and that the console has no errors.
//
// The package is empty without the build tag long, which keeps the browser driver out of the quick
// test suite (see package longtest). If no browser is installed, Start logs that and returns false.
// With EMBER_REQUIRE_CHROMIUM set, as in CI, a missing browser fails the test.
package browsertest
