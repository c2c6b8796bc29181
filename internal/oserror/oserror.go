package oserror

import (
	"errors"
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/storage"
)

// Reason is what the C library calls an error of the operating system, as Redis shows it to clients: "No space left on
// device". Any other error is shown as it is.
func Reason(err error) string {
	cause, ok := Errno(err)
	if !ok {
		return err.Error()
	}
	text := cause.Error()
	return strings.ToUpper(text[:1]) + text[1:]
}

// Errno returns the error of the operating system behind an error, if there is one.
func Errno(err error) (cause syscall.Errno, ok bool) {
	if errors.Is(err, storage.ErrFull) {
		return syscall.ENOSPC, true
	}
	return errors.AsType[syscall.Errno](err)
}
