package replicated

import (
	"errors"
	"io"
	"reflect"
)

var errEmptyExport = errors.New("it has written nothing, although a map or slice in the value has data: flush what it writes, " +
	"and write at least one byte if the state is empty all the same")

// exportValue calls Export, and fails if that writes nothing for a value with data. An empty export
// stands for an empty slot, so a move or a rewrite of the data log would otherwise erase the state.
func exportValue[T any, P State[T]](value *T, w io.Writer) error {
	watched := &watchedWriter{Writer: w}
	if err := P(value).Export(watched); err != nil {
		return err
	}
	if !watched.hasWritten && hasData(reflect.ValueOf(value).Elem()) {
		return errEmptyExport
	}
	return nil
}

type watchedWriter struct {
	io.Writer
	hasWritten bool
}

func (w *watchedWriter) Write(data []byte) (int, error) {
	w.hasWritten = w.hasWritten || len(data) > 0
	return w.Writer.Write(data)
}

// hasData reports whether v, or a field of it, is a map or slice with an element that is not empty. It
// ignores other fields, which may be settings, and follows no pointer, whose target may be shared.
func hasData(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			if hasData(field) {
				return true
			}
		}
	case reflect.Map, reflect.Slice:
		for _, element := range v.Seq2() {
			if !isEmpty(element) {
				return true
			}
		}
	default:
	}
	return false
}

// isEmpty reports whether an element is zero or has a length of 0. A member of a set is not empty.
func isEmpty(element reflect.Value) bool {
	if kind := element.Kind(); kind == reflect.Map || kind == reflect.Slice {
		return element.Len() == 0
	}
	return element.IsZero() && element.Type().Size() > 0
}
