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

// The values of log-format, besides logfmt. logFormatLegacy is Redis's line format.
const (
	logFormatLegacy = "legacy"
	logFormatJSON   = "json"
)

// logLevels lists the values of loglevel, most verbose first, with the character that marks each in
// Redis's format.
var logLevels = []struct {
	name  string
	level slog.Level
	sign  byte
}{
	{"debug", slog.LevelDebug, '.'}, {"verbose", slog.LevelDebug + 2, '-'}, {"notice", slog.LevelInfo, '*'}, {"warning", slog.LevelWarn, '#'},
	{"nothing", math.MaxInt32, '#'},
}

// levelOf returns the level with the given name.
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
//	logfmt  time=2026-12-18T03:51:36.123Z level=notice msg=serving node=07c3…
//	legacy  4711:M 18 Dec 2026 03:51:36.123 * serving node=07c3…
//	json    {"time":"2026-12-18T03:51:36.123Z","level":"notice","msg":"serving","node":"07c3…"}
//
// Values are quoted where necessary, so that untrusted text cannot forge a field or a line.
type lineHandler struct {
	output       *Output
	logfmt, json slog.Handler
	pid          int
	// attributes are added to every message.
	attributes []slog.Attr
	// prefix is the group prefix of later attribute names.
	prefix string
}

func newLineHandler(output *Output, level slog.Leveler) *lineHandler {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: nameLevels}
	logfmt, json := slog.NewTextHandler(output, options), slog.NewJSONHandler(output, options)
	return &lineHandler{output: output, logfmt: logfmt, json: json, pid: os.Getpid()}
}

// Enabled implements slog.Handler.
func (h *lineHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.logfmt.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *lineHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	with := *h
	with.logfmt, with.json = h.logfmt.WithAttrs(attributes), h.json.WithAttrs(attributes)
	with.attributes = h.attributes[:len(h.attributes):len(h.attributes)]
	for _, a := range attributes {
		with.attributes = append(with.attributes, slog.Attr{Key: h.prefix + a.Key, Value: a.Value})
	}
	return &with
}

// WithGroup implements slog.Handler.
func (h *lineHandler) WithGroup(name string) slog.Handler {
	with := *h
	with.logfmt, with.json = h.logfmt.WithGroup(name), h.json.WithGroup(name)
	with.prefix = h.prefix + name + "."
	return &with
}

// Handle implements slog.Handler.
func (h *lineHandler) Handle(ctx context.Context, record slog.Record) error {
	if h.output.json.Load() {
		return h.json.Handle(ctx, record)
	}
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

// textOf formats a value as logfmt does, without quoting.
func textOf(value slog.Value) string {
	if value = value.Resolve(); value.Kind() == slog.KindTime {
		return value.Time().Format(time.RFC3339Nano)
	}
	return value.String()
}

// signOf returns the character that marks a level in Redis's format.
func signOf(level slog.Level) byte {
	sign := logLevels[0].sign
	for _, l := range logLevels {
		if level >= l.level {
			sign = l.sign
		}
	}
	return sign
}

// printable escapes the unprintable characters of a message.
func printable(message string) string {
	if strings.IndexFunc(message, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return message
	}
	quoted := strconv.Quote(message)
	return quoted[1 : len(quoted)-1]
}

// nameLevels replaces a level by its name in loglevel. Errors are shown as warnings, which is
// Redis's highest level.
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
