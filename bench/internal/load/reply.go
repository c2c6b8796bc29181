package load

import (
	"bytes"
	"fmt"
	"strconv"
)

// replySize returns the size of the RESP2 reply at the start of received, or 0 if it is incomplete.
// An error reply or an unexpected type is an error.
//
// It parses as little as possible, because the generator must be faster than the server.
func replySize(received []byte) (int, error) {
	at := 0
	for remaining := 1; remaining > 0; remaining-- {
		end := bytes.IndexByte(received[at:], '\n')
		if end < 0 {
			return 0, nil
		}
		line := bytes.TrimSuffix(received[at:at+end], []byte("\r"))
		at += end + 1
		if len(line) == 0 {
			return 0, fmt.Errorf("a reply begins with an empty line")
		}
		switch line[0] {
		case '+', ':':
			continue
		case '$', '*':
		default:
			return 0, fmt.Errorf("the server replied: %s", line)
		}
		n, err := strconv.Atoi(string(line[1:]))
		if err != nil {
			return 0, fmt.Errorf("a reply has the length %q", line[1:])
		}
		if n < 0 {
			continue
		}
		if line[0] == '*' {
			remaining += n
		} else if at += n + len("\r\n"); at > len(received) {
			return 0, nil
		}
	}
	return at, nil
}
