package clientio

// socketState is the result of a non-blocking read or write.
type socketState uint8

const (
	socketReady socketState = iota // the call succeeded
	socketBusy                     // it would block
	socketEnded                    // EOF or an error
)
