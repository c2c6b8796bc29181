package story

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A payloadFormat shows the messages that no sim.Describer knows: as text, as protobuf without a
// schema, or as their first bytes.
type payloadFormat struct{ isProtobuf bool }

// guessFormat takes binary messages for protobuf if nearly all are valid as such, because a few
// bytes of any format may be.
func guessFormat(messages []*message) payloadFormat {
	binaries, valid := 0, 0
	for _, m := range messages {
		if data := lastFrame(m.data); m.description == "" && !isText(data) {
			binaries++
			if _, ok := readProtobuf(data, 0); ok {
				valid++
			}
		}
	}
	return payloadFormat{isProtobuf: valid > 0 && 10*valid >= 9*binaries}
}

// isQuotedStart reports whether a record shows a payload as it does without a description.
func isQuotedStart(text string, data []byte) bool { return text == fmt.Sprintf("%.32q", data) }

func (f payloadFormat) text(m *message) string {
	if m.description != "" {
		return m.description
	}
	return f.value(lastFrame(m.data))
}

func (f payloadFormat) value(data []byte) string {
	if isText(data) {
		return strings.TrimSpace(string(data))
	}
	if text, ok := readProtobuf(data, 0); ok && f.isProtobuf {
		return text
	}
	const shown = 24
	if len(data) > shown {
		return fmt.Sprintf("%q…", data[:shown])
	}
	return fmt.Sprintf("%q", data)
}

// kind returns what the messages of one type have in common: their first words, or else their first
// field, or else their first byte.
func (f payloadFormat) kind(m *message) string {
	data := lastFrame(m.data)
	first, rest, _ := strings.Cut(f.text(m), " ")
	switch {
	case m.description != "":
		second, _, _ := strings.Cut(rest, " ")
		if strings.Contains(second, "=") { // a field
			second = ""
		}
		return withoutNumbers(first + " " + second)
	case isText(data):
		return withoutNumbers(first)
	case f.isProtobuf:
		return first
	}
	return fmt.Sprintf("%.1q…", data)
}

// lastFrame returns the message in a write of package sim/message, which may follow the opener's
// port. It returns any other data as it is.
func lastFrame(data []byte) []byte {
	const header, port = 4, 2
	rest := data
	if len(rest) > header+port && binary.BigEndian.Uint32(rest) == port {
		rest = rest[header+port:]
	}
	if len(rest) > header && int64(binary.BigEndian.Uint32(rest)) == int64(len(rest)-header) {
		return rest[header:]
	}
	return data
}

func isText(data []byte) bool {
	isControl := func(r rune) bool { return !unicode.IsPrint(r) }
	return utf8.Valid(data) && !bytes.ContainsFunc(bytes.TrimRight(data, "\r\n"), isControl)
}

// readProtobuf formats a message as {1:3 7:{2:1 4:text}}. It requires fields with small, ascending
// numbers, as encoders write them.
func readProtobuf(data []byte, depth int) (text string, ok bool) {
	const deepest, highest = 8, 127
	var fields []string
	for previous := uint64(1); len(data) > 0; {
		tag, size := binary.Uvarint(data)
		field := tag >> 3
		if size <= 0 || field < previous || field > highest || depth > deepest {
			return "", false
		}
		var value string
		if value, data, ok = readField(data[size:], tag&7, depth); !ok {
			return "", false
		}
		fields, previous = append(fields, fmt.Sprint(field, ":", value)), field
	}
	return "{" + strings.Join(fields, " ") + "}", true
}

func readField(data []byte, wireType uint64, depth int) (text string, rest []byte, ok bool) {
	const varint, fixed64, delimited, fixed32 = 0, 1, 2, 5
	value, size := binary.Uvarint(data)
	switch {
	case wireType == varint && size > 0:
		return fmt.Sprint(value), data[size:], true
	case wireType == fixed64 && len(data) >= 8:
		return fmt.Sprint(binary.LittleEndian.Uint64(data)), data[8:], true
	case wireType == fixed32 && len(data) >= 4:
		return fmt.Sprint(binary.LittleEndian.Uint32(data)), data[4:], true
	case wireType != delimited || size <= 0 || value > uint64(len(data)-size):
		return "", nil, false
	}
	content, rest := data[size:size+int(value)], data[size+int(value):]
	if len(content) > 0 && isText(content) {
		return string(content), rest, true
	}
	if text, ok := readProtobuf(content, depth+1); ok {
		return text, rest, true
	}
	return payloadFormat{}.value(content), rest, true
}
