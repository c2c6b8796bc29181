package replicated

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// A text is the concatenation of its entries.
type text []byte

func (s *text) Apply(entry []byte) []byte { *s = append(*s, entry...); return nil }
func (s *text) Export(w io.Writer) error  { _, err := w.Write(*s); return err }

func (s *text) Import(r io.Reader) error {
	data, err := io.ReadAll(r)
	*s = append(*s, data...)
	return err
}

func TestImportReplacesTheValueOnlyIfItSucceeds(t *testing.T) {
	s := service[text, *text]{states: &table[text]{}}
	s.apply(1, []byte("old"))
	broken := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if err := s.importSlot(t.Context(), 1, broken); err == nil || string(*s.states[1].get()) != "old" {
		t.Errorf("a broken import gives %v, and leaves %q", err, *s.states[1].get())
	}
	if err := s.importSlot(t.Context(), 1, strings.NewReader("new")); err != nil || string(*s.states[1].get()) != "new" {
		t.Errorf("an import gives %v, and leaves %q", err, *s.states[1].get())
	}
}

func TestChangeWakesAReader(t *testing.T) {
	s := service[text, *text]{states: &table[text]{}}
	changed := s.states[1].nextChange()
	s.apply(1, nil)
	select {
	case <-changed:
	default:
		t.Error("the reader still waits")
	}
}
