package client

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
)

// repliesWithText reports whether the reply is a report in lines, which is printed as it is.
func repliesWithText(command []string) bool {
	return is(command, "info", "lolwut", "client info", "client list", "cluster info", "cluster nodes",
		"latency doctor", "latency graph", "memory doctor", "memory malloc-stats")
}

// AppendRaw appends a reply in the form for programs: one line for each element, without quotes.
func AppendRaw(dst []byte, v *resp.Value) []byte {
	switch v.Kind {
	case resp.KindError:
		return fmt.Appendf(dst, "%s\n", v.Str)
	case resp.KindInteger:
		return strconv.AppendInt(dst, v.Int, 10)
	case resp.KindBool:
		return fmt.Appendf(dst, "(%t)", v.Int != 0)
	}
	for i := range v.Array {
		if v.Kind == resp.KindMap && i%2 == 1 {
			dst = append(dst, ' ')
		} else if i > 0 {
			dst = append(dst, '\n')
		}
		dst = AppendRaw(dst, &v.Array[i])
	}
	return append(dst, v.Str...)
}

// appendTyped appends a reply in the form for people. It indents all lines but the first.
func appendTyped(dst []byte, v *resp.Value, indent int) []byte {
	switch v.Kind {
	case resp.KindNull:
		return append(dst, "(nil)"...)
	case resp.KindError, resp.KindDouble, resp.KindBigNumber:
		return fmt.Appendf(dst, "(%v) %s", v.Kind, v.Str)
	case resp.KindInteger:
		return fmt.Appendf(dst, "(integer) %d", v.Int)
	case resp.KindBulk:
		return appendQuoted(dst, v.Str)
	case resp.KindArray, resp.KindPush:
		return appendEntries(dst, v, indent, v.Kind.String(), ')')
	case resp.KindSet:
		return appendEntries(dst, v, indent, "set", '~')
	case resp.KindMap:
		return appendEntries(dst, v, indent, "hash", '#')
	}
	return AppendRaw(dst, v)
}

// appendEntries appends an aggregate as a numbered list.
func appendEntries(dst []byte, v *resp.Value, indent int, name string, bullet byte) []byte {
	count := countEntries(v)
	if count == 0 {
		return fmt.Appendf(dst, "(empty %s)", name)
	}
	digits := len(strconv.Itoa(count))
	inner := indent + digits + len(") ")
	for i := range count {
		if i > 0 {
			dst = appendNewLine(dst, indent)
		}
		dst = fmt.Appendf(dst, "%*d%c ", digits, i+1, bullet)
		if v.Kind != resp.KindMap {
			dst = appendTyped(dst, &v.Array[i], inner)
			continue
		}
		key, value := &v.Array[2*i], &v.Array[2*i+1]
		dst = append(appendTyped(dst, key, inner), " => "...)
		if spansLines(value) {
			dst = appendNewLine(dst, inner)
		}
		dst = appendTyped(dst, value, inner)
	}
	return dst
}

func appendNewLine(dst []byte, indent int) []byte { return fmt.Appendf(dst, "\n%*s", indent, "") }

func countEntries(v *resp.Value) int {
	if v.Kind == resp.KindMap {
		return len(v.Array) / 2
	}
	return len(v.Array)
}

func spansLines(v *resp.Value) bool {
	if countEntries(v) == 1 {
		return spansLines(&v.Array[len(v.Array)-1])
	}
	return countEntries(v) > 1
}

// appendQuoted appends a string in the quoting that parseLine reads.
func appendQuoted(dst, text []byte) []byte {
	const special, escapes = "\\\"\n\r\t\a\b", `\"nrtab`
	dst = append(dst, '"')
	for _, c := range text {
		switch i := strings.IndexByte(special, c); {
		case i >= 0:
			dst = append(dst, '\\', escapes[i])
		case c < ' ' || c > '~':
			dst = fmt.Appendf(dst, `\x%02x`, c)
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
