package clientio

import (
	"errors"
	"io"
)

const (
	// minCopy is the buffer size of an idle connection, and maxCopy that of a busy one.
	minCopy = 2 << 10
	maxCopy = 64 << 10
)

// Copy copies until EOF. It resizes its buffer to the traffic, so that idle connections use
// little memory.
func Copy(to io.Writer, from io.Reader) error {
	buffer := make([]byte, minCopy)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case n == len(buffer) && n < maxCopy:
			buffer = make([]byte, maxCopy)
		case n < minCopy && len(buffer) > minCopy:
			buffer = make([]byte, minCopy)
		}
	}
}
