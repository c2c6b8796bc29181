package step

import "time"

// News is the former name of LogEvent.
//
// Deprecated: Use LogEvent.
//
//go:fix inline
type News = LogEvent

// NewsDetail is the former name of LogField.
//
// Deprecated: Use LogField.
//
//go:fix inline
type NewsDetail = LogField

// NewsLevel is the former name of LogLevel.
//
// Deprecated: Use LogLevel.
//
//go:fix inline
type NewsLevel = LogLevel

// NewsEvent is the former name of LogEventKind.
//
// Deprecated: Use LogEventKind.
//
//go:fix inline
type NewsEvent = LogEventKind

// DebugNews is the former name of LogDebug.
//
// Deprecated: Use LogDebug.
//
//go:fix inline
const DebugNews = LogDebug

// VerboseNews is the former name of LogVerbose.
//
// Deprecated: Use LogVerbose.
//
//go:fix inline
const VerboseNews = LogVerbose

// NoticeNews is the former name of LogNotice.
//
// Deprecated: Use LogNotice.
//
//go:fix inline
const NoticeNews = LogNotice

// WarningNews is the former name of LogWarning.
//
// Deprecated: Use LogWarning.
//
//go:fix inline
const WarningNews = LogWarning

// Tell is the former name of Log.
//
// Deprecated: Use Log.
//
//go:fix inline
const Tell = Log

// Tell is the former name of Log.
//
// Deprecated: Use Log.
//
//go:fix inline
func (c *Current) Tell(event LogEvent) { c.Log(event) }

// TellHeld is the former name of FlushLog.
//
// Deprecated: Use FlushLog.
//
//go:fix inline
func (c *Current) TellHeld() { c.FlushLog() }

// OpenNews is the former name of EnableLog.
//
// Deprecated: Use EnableLog.
//
//go:fix inline
func (c *Current) OpenNews(enabled bool) { c.EnableLog(enabled) }

// NewsDeadline is the former name of LogDeadline.
//
// Deprecated: Use LogDeadline.
//
//go:fix inline
func (c *Current) NewsDeadline() time.Duration { return c.LogDeadline() }

// Lend is the former name of CopyToArena.
//
// Deprecated: Use CopyToArena.
//
//go:fix inline
func (c *Current) Lend(bytes []byte) []byte { return c.CopyToArena(bytes) }

// LendFrom is the former name of AppendToArena.
//
// Deprecated: Use AppendToArena.
//
//go:fix inline
func (c *Current) LendFrom(appendTo func(dst []byte) []byte) []byte { return c.AppendToArena(appendTo) }
