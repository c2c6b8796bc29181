//go:build linux && (amd64 || arm64)

package files

// A Span is a range of a file. It includes Start, but not End.
type Span struct{ Start, End int64 }

var wholeFile = Span{0, MaxSize}

// Empty reports whether s has no byte.
func (s Span) Empty() bool { return s.Start >= s.End }

// Intersect returns the bytes that are in both spans.
func (s Span) Intersect(other Span) Span {
	return Span{max(s.Start, other.Start), min(s.End, other.End)}
}

// eachPage yields the offsets of the pages that s overlaps.
func (s Span) eachPage(yield func(offset int64) bool) {
	if s.Empty() {
		return
	}
	for offset := s.Start &^ (PageSize - 1); offset < s.End; offset += PageSize {
		if !yield(offset) {
			return
		}
	}
}

// edges returns the first and the last byte of s.
func (s Span) edges() [2]Span { return [2]Span{{s.Start, s.Start + 1}, {s.End - 1, s.End}} }
