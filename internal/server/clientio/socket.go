package clientio

// socketState is the result of a non-blocking read or write.
type socketState uint8

const (
	socketReady socketState = iota // the call succeeded
	socketBusy                     // it would block
	socketEnded                    // EOF or an error
)

// isReset reports whether the peer of a socket no longer reads. A write of no bytes shows that, and
// unlike poll(2) on macOS does not mistake a closed sending side for it.
func isReset(fd uintptr) bool {
	_, state := writeSocket(fd, nil)
	return state == socketEnded
}
