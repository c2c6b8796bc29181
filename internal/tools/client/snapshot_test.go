package client

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestCopyUntilFindsASplitMark(t *testing.T) {
	const content, mark = "a file with MAR in it", "MARK"
	for _, split := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
		for stream, isWhole := range map[string]bool{content + mark: true, content + mark[:3]: false} {
			var got strings.Builder
			size, err := copyUntil(&got, bufio.NewReaderSize(split(strings.NewReader(stream)), 16), []byte(mark))
			if (err == nil) != isWhole || (isWhole && (got.String() != content || size != int64(len(content)))) {
				t.Errorf("%q: got %q, %d, %v", stream, &got, size, err)
			}
		}
	}
}
