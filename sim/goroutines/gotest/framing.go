package gotest

import (
	"bytes"
	"io"
	"regexp"
	"strings"
)

const (
	// framingMark begins each line of package testing under -json, even after output that lacks its newline.
	framingMark = "\x16"
	// ownLineMark begins a test's own line that resembles one of those, so that no pattern of this
	// package matches it.
	ownLineMark = framingMark + "\x17"
)

// joinedFailure matches a verdict after output that lacks its last newline.
var joinedFailure = regexp.MustCompile(`(?m)^(\S.*?)(--- FAIL: \S+ \(\d+\.\d+s\))$`)

// separateFraming returns a test binary's output with each line of package testing on its own, and
// with ownLineMark on the lines that imitate one. Without -json, only a failure is recognized.
func (o *options) separateFraming(output string) string {
	if !o.json && strings.Contains(output, "--- FAIL: ") {
		return joinedFailure.ReplaceAllString(output, "$1\n$2")
	}
	if !o.json {
		return output
	}
	var text strings.Builder
	for line := range strings.Lines(output) {
		own, framing, isFramed := strings.Cut(line, framingMark)
		if turn.MatchString(own) || isBinaryVerdict(own) {
			text.WriteString(ownLineMark)
		}
		text.WriteString(own)
		if !isFramed {
			continue
		}
		if own != "" {
			text.WriteString("\n")
		}
		text.WriteString(framingMark + framing)
	}
	return text.String()
}

// An unmarker removes each ownLineMark from what it writes.
type unmarker struct{ to io.Writer }

func (u unmarker) Write(data []byte) (int, error) {
	_, err := u.to.Write(bytes.ReplaceAll(data, []byte(ownLineMark), nil))
	return len(data), err
}
