// Package servertest has what the tests of the server, its parts and embernode share: a raw RESP
// client, a disk that fails on demand, a certificate authority and free ports. Only tests import
// it.
package servertest
