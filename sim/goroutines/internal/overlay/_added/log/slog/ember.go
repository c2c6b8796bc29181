package slog

// EmberSwapDefault makes l the default logger, and returns the previous one.
func (l *Logger) EmberSwapDefault() *Logger { return defaultLogger.Swap(l) }
