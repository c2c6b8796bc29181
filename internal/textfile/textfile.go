// Package textfile reads the text files that users write.
//
// A file is in UTF-8, or in UTF-16 if it begins with that encoding's byte order mark. Bytes that
// are not valid UTF-8 stay as they are, because a password or a key pattern may contain any.
package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadFile is like [os.ReadFile], but returns the text in UTF-8 and without a byte order mark.
func ReadFile(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(content)
}

// Decode is like [ReadFile] for content that is already in memory.
func Decode(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	return text, err
}

// Read returns the lines of a file without their line endings, which may be LF, CR or CRLF. Errors
// do not include the path.
func Read(path string) ([]string, error) {
	content, err := os.ReadFile(path)
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, cause.Err
	}
	if err != nil {
		return nil, err
	}
	return Lines(content)
}

var lineEndings = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Lines is like [Read] for content that is already in memory.
func Lines(content []byte) ([]string, error) {
	text, err := Decode(content)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(lineEndings.Replace(string(text)), "\n")
	for i, line := range lines {
		if strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d contains a NUL byte: save the file as text in UTF-8", i+1)
		}
	}
	return lines, nil
}
