package keyspace

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// anyText draws from few strings of every encoding, so that rows often share codes and bytes.
var anyText = rapid.Custom(func(t *rapid.T) string {
	prefix := rapid.SampledFrom([]string{"", "", "-", "100", "12345678901", "a", "prefix:", "a longer prefix:", strings.Repeat("x", 200)})
	return prefix.Draw(t, "prefix") + rapid.StringOfN(rapid.RuneFrom([]rune("019\x00")), 0, 3, -1).Draw(t, "suffix")
})

func anyScore(t *rapid.T, scale float64) Score {
	return ScoreOf(scale * float64(rapid.IntRange(-4, 4).Draw(t, "score")))
}

// drawRun returns a run of a type with its rows. The scores of a sorted set are multiples of scale.
func drawRun(t *rapid.T, kind Type, scale float64) (r run, rows []row) {
	texts := rapid.SliceOfNDistinct(anyText, 0, 60, rapid.ID).Draw(t, "texts")
	scores := map[string]Score{}
	for _, text := range texts {
		scores[text] = anyScore(t, scale)
	}
	slices.SortFunc(texts, func(a, b string) int { return cmp.Or(cmp.Compare(scores[a], scores[b]), cmp.Compare(a, b)) })
	r = run{store: new(store), kind: kind}
	r.clear()
	for _, text := range texts {
		first, second := cellOf([]byte(text)), scoreCell(scores[text])
		if kind != SortedSet {
			second = textCell([]byte(anyText.Draw(t, "value")))
		}
		if kind == Stream {
			first = textCell([]byte(text))
		}
		at := len(r.data)
		r.insertRow(at, &first, &second)
		rows = append(rows, r.row(at))
	}
	r.data = slices.Clip(r.data)
	return r, rows
}

func TestRunSearchesAgreeWithReadingEachRow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, rows := drawRun(t, rapid.SampledFrom([]Type{List, Hash}).Draw(t, "kind"), 0)
		byText := map[string]row{}
		wanted := rapid.SliceOfN(anyText, 20, 20).Draw(t, "wanted")
		for i, w := range rows {
			if r.offset(i) != w.at || r.advance(w.at, len(rows)-i) != len(r.data) {
				t.Fatalf("skipping to or from row %d goes wrong", i)
			}
			text := string(Element{r.element(&w)}.Append(nil))
			byText[text], wanted = w, append(wanted, text)
		}
		for _, text := range wanted {
			c := cellOf([]byte(text))
			want, exists := byText[text]
			if got, found := r.find(&c, 0); got != want || found != exists {
				t.Fatalf("%q is at %v, want %v", text, got, want)
			}
			if r.kind == List && exists && !slices.Equal(r.appendIndexes(nil, &c, r.start(), r.count()), []int{slices.Index(rows, want)}) {
				t.Fatalf("%q has the indexes %v", text, r.appendIndexes(nil, &c, r.start(), r.count()))
			}
		}
	})
}

func TestToBoundAgreesWithComparingEachRow(t *testing.T) {
	for _, order := range []boundOrder{byScore, byMember, byScoreAndMember, byText} {
		rapid.Check(t, func(t *rapid.T) {
			kind, scale := Stream, 0.0
			if order != byText {
				kind, scale = SortedSet, rapid.SampledFrom([]float64{0, 0.1, 1, 1000, 1e12, 1e300}).Draw(t, "scale")
			}
			r, rows := drawRun(t, kind, scale)
			for i := range 20 {
				b := Bound{order: order, inclusive: i%2 == 0, score: anyScore(t, scale), member: []byte(anyText.Draw(t, "member"))}
				wantAt, want := r.start(), 0
				for ; want < len(rows) && b.isAfter(&r, &rows[want]); want++ {
					wantAt = rows[want].next
				}
				if at, before := r.toBound(&b); at != wantAt || before != want {
					t.Fatalf("%+v is at row %d and offset %d, want %d and %d", b, before, at, want, wantAt)
				}
			}
		})
	}
}
