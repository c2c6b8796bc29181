// Package respclient is a minimal blocking RESP client. The tools send administrative commands with
// it, and the server uses it to request its own keys for a dump.
package respclient
