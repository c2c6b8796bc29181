package oserror

import (
	"errors"
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/storage"
)

// Reason returns the strerror text of an operating system error, such as "No space left on device".
// For any other error it returns err.Error().
func Reason(err error) string {
	cause, ok := Errno(err)
	if !ok {
		return err.Error()
	}
	text := cause.Error()
	return strings.ToUpper(text[:1]) + text[1:]
}

// Errno returns the errno that err wraps, if any.
func Errno(err error) (cause syscall.Errno, ok bool) {
	if errors.Is(err, storage.ErrFull) {
		return syscall.ENOSPC, true
	}
	return errors.AsType[syscall.Errno](err)
}
