package replicated

import (
	"errors"
	"io"
	"testing"
)

// A silent state exports nothing.
type silent struct {
	limit  int
	shared *[]string
	inner  struct{ jobs []string }
	queues map[string][]string
	counts map[string]int
	set    map[string]struct{}
}

func (*silent) Apply([]byte) []byte    { return nil }
func (*silent) Import(io.Reader) error { return nil }

func (*silent) Export(w io.Writer) error {
	_, err := w.Write(nil)
	return err
}

func TestOnlyAValueWithoutDataMayExportNothing(t *testing.T) {
	for _, c := range []struct {
		value silent
		want  error
	}{
		{silent{}, nil},
		{silent{limit: 5, shared: &[]string{"a"}}, nil},
		{silent{queues: map[string][]string{"drained": {}}, counts: map[string]int{"a": 0}}, nil},
		{silent{queues: map[string][]string{"a": {"job"}}}, errEmptyExport},
		{silent{counts: map[string]int{"a": 1}}, errEmptyExport},
		{silent{set: map[string]struct{}{"a": {}}}, errEmptyExport},
		{silent{inner: struct{ jobs []string }{[]string{"job"}}}, errEmptyExport},
	} {
		if err := exportValue(&c.value, io.Discard); !errors.Is(err, c.want) {
			t.Errorf("%+v gives %v, want %v", c.value, err, c.want)
		}
	}
}
