// Package errorreply has the type of the errors that clients see. It is apart from package command,
// so that a program that uses only the membership protocols does not contain the commands.
package errorreply

// Error is the text of an error reply, without the leading '-' and the line end.
type Error string

// Error returns the text.
func (e Error) Error() string { return string(e) }

// LogFailed returns the error for an operation that needs a log after it has failed.
func LogFailed(reason string) error {
	return Error("MISCONF Errors writing to the AOF file: " + reason)
}
