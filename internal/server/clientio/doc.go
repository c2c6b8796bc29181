// Package clientio moves bytes between client sockets and the server's event loop. It knows nothing
// of commands.
//
// Driver has two implementations. The epoll driver, on Linux, reads and writes on the loop's own
// thread. The net driver runs everywhere and has a goroutine for each connection. Both enforce
// maxclients, the idle timeout, protected mode and the output buffer limits. Both apply
// backpressure: they stop reading from a client that does not read its replies.
//
// A TLS client's handshake runs in a goroutine (Handshaker). Either driver then adopts its socket,
// and the loop decrypts and encrypts for it (tlsRecords).
//
// Handshakes run in order of arrival. While clients give up before their turn, the node prefers the
// newest, which still have time to finish.
//
// PipeDriver wraps either, and does the same for the clients that other nodes relay. Those have no
// socket in this process. All three leave the decisions about a client to outputPolicy.
package clientio
