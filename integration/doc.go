// Package integration is the root of the module with the tests that need other people's libraries:
// Redis clients, a browser driver, a YAML parser and a WebAssembly runtime. They are not in Ember's
// module, so that its users neither download these libraries nor get their versions raised.
//
//	go -C integration test ./...                  needs only Go
//	go -C integration test -tags external ./...   also browsers and network namespaces
//
// The module replaces Ember with the parent directory, and may import its internal packages.
package integration
