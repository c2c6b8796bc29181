package logging

import (
	"context"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ember-cluster/ember/core"
)

// logFormatLegacy is the word of log-format for Redis's own form of a line.
const logFormatLegacy = "legacy"

// logLevels are Redis's names for the least important kind of message that is logged, from most messages to none, and the signs by which
// a line of Redis shows them.
var logLevels = []struct {
	name  string
	level slog.Level
	sign  byte
}{
	{"debug", slog.LevelDebug, '.'}, {"verbose", slog.LevelDebug + 2, '-'}, {"notice", slog.LevelInfo, '*'}, {"warning", slog.LevelWarn, '#'},
	{"nothing", math.MaxInt32, '#'},
}

// levelOf returns the level of a name.
func levelOf(name string) slog.Level {
	for _, l := range logLevels {
		if l.name == name {
			return l.level
		}
	}
	panic("embernode: unknown log level " + name)
}

// lineHandler writes each message as one line:
//
//	logfmt  time=2026-12-18T03:51:36.123Z level=notice msg="a node is back" node=07c3…
//	legacy  4711:M 18 Dec 2026 03:51:36.123 * a node is back node=07c3…
//
// Whatever others may have given, such as a name, is quoted where it could be taken for something else.
type lineHandler struct {
	output *Output
	logfmt slog.Handler
	pid    int
	// attributes are those of all messages, and prefix stands before the names of those to come.
	attributes []slog.Attr
	prefix     string
}

func newLineHandler(output *Output, level slog.Leveler) *lineHandler {
	logfmt := slog.NewTextHandler(output, &slog.HandlerOptions{Level: level, ReplaceAttr: nameLevels})
	return &lineHandler{output: output, logfmt: logfmt, pid: os.Getpid()}
}

// Enabled implements slog.Handler.
func (h *lineHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.logfmt.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *lineHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	with := *h
	with.logfmt = h.logfmt.WithAttrs(attributes)
	with.attributes = h.attributes[:len(h.attributes):len(h.attributes)]
	for _, a := range attributes {
		with.attributes = append(with.attributes, slog.Attr{Key: h.prefix + a.Key, Value: a.Value})
	}
	return &with
}

// WithGroup implements slog.Handler.
func (h *lineHandler) WithGroup(name string) slog.Handler {
	with := *h
	with.logfmt, with.prefix = h.logfmt.WithGroup(name), h.prefix+name+"."
	return &with
}

// Handle implements slog.Handler.
func (h *lineHandler) Handle(ctx context.Context, record slog.Record) error {
	if !h.output.legacy.Load() {
		return h.logfmt.Handle(ctx, record)
	}
	line := strconv.AppendInt(nil, int64(h.pid), 10)
	line = append(line, ":M "...)
	line = record.Time.AppendFormat(line, "02 Jan 2006 15:04:05.000")
	line = append(line, ' ', signOf(record.Level), ' ')
	line = append(line, printable(record.Message)...)
	add := func(name string, value slog.Value) {
		line = append(append(append(line, ' '), name...), '=')
		line = core.AppendQuoted(line, textOf(value))
	}
	for _, a := range h.attributes {
		add(a.Key, a.Value)
	}
	record.Attrs(func(a slog.Attr) bool {
		add(h.prefix+a.Key, a.Value)
		return true
	})
	_, err := h.output.Write(append(line, '\n'))
	return err
}

// textOf writes a value as logfmt does, but for the quotes.
func textOf(value slog.Value) string {
	if value = value.Resolve(); value.Kind() == slog.KindTime {
		return value.Time().Format(time.RFC3339Nano)
	}
	return value.String()
}

// signOf returns the sign of the highest level that a message reaches.
func signOf(level slog.Level) byte {
	sign := logLevels[0].sign
	for _, l := range logLevels {
		if level >= l.level {
			sign = l.sign
		}
	}
	return sign
}

// printable returns a message as it is, or with what is not printable escaped.
func printable(message string) string {
	if strings.IndexFunc(message, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return message
	}
	quoted := strconv.Quote(message)
	return quoted[1 : len(quoted)-1]
}

// nameLevels shows a level under the name that --loglevel has for it. Errors are warnings: Redis has nothing above.
func nameLevels(_ []string, attribute slog.Attr) slog.Attr {
	if attribute.Key != slog.LevelKey {
		return attribute
	}
	level, _ := attribute.Value.Any().(slog.Level)
	for _, l := range logLevels {
		if l.level == min(level, slog.LevelWarn) {
			attribute.Value = slog.StringValue(l.name)
		}
	}
	return attribute
}
