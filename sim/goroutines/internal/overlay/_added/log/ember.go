package log

// EmberSwapDefault makes l the default logger, and returns the previous one.
//
//go:norace
func (l *Logger) EmberSwapDefault() *Logger {
	l, std = std, l
	return l
}
