// Package textfile reads hand-written text files in the encodings and line endings that editors
// use.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"unicode/utf16"
)

// Read returns the lines of a file without their line endings. The file may have a byte order mark,
// be in UTF-16, and end its lines with LF, CR or CRLF. Errors do not include the path.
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

// Lines is like [Read] for content that is already in memory. It does not convert 8-bit text,
// because the character set is unknown.
func Lines(content []byte) ([]string, error) {
	text, err := decodeText(content)
	if err != nil {
		return nil, err
	}
	text = strings.TrimSuffix(text, "\x1a") // the DOS end-of-file character
	text = strings.ReplaceAll(text, "\r\n", "\n")
	lines := strings.Split(strings.ReplaceAll(text, "\r", "\n"), "\n")
	for i, line := range lines {
		if strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d contains a NUL byte: this is not a text file", i+1)
		}
		lines[i] = strings.TrimPrefix(line, Mark) // concatenated files have one mid-file
	}
	return lines, nil
}

// Mark is the byte order mark, which some editors put at the start of UTF-8 text.
const Mark = "\ufeff"

// decodeText converts UTF-16 to UTF-8. Without a byte order mark it recognizes UTF-16 by a zero
// byte in the first character, because directives start with an ASCII character.
func decodeText(content []byte) (string, error) {
	switch {
	case bytes.HasPrefix(content, []byte{0xff, 0xfe, 0, 0}), bytes.HasPrefix(content, []byte{0, 0, 0xfe, 0xff}):
		return "", errors.New("the text is in UTF-32: save it in UTF-8")
	case bytes.HasPrefix(content, []byte{0xff, 0xfe}):
		return decodeUTF16(content[2:], binary.LittleEndian)
	case bytes.HasPrefix(content, []byte{0xfe, 0xff}):
		return decodeUTF16(content[2:], binary.BigEndian)
	case len(content) >= 2 && content[0] != 0 && content[1] == 0:
		return decodeUTF16(content, binary.LittleEndian)
	case len(content) >= 2 && content[0] == 0 && content[1] != 0:
		return decodeUTF16(content, binary.BigEndian)
	}
	return string(content), nil
}

func decodeUTF16(content []byte, order binary.ByteOrder) (string, error) {
	if len(content)%2 != 0 {
		return "", errors.New("the text is in UTF-16 and ends in the middle of a character: save it in UTF-8")
	}
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	return string(utf16.Decode(units)), nil
}
