package command

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestInfoLinesFollowTheLayout(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for round := range 200 {
		section := infoSections[round%len(infoSections)].name
		var want, given []Field
		for word := range strings.FieldsSeq(infoLayout(section)) {
			name, value, _ := strings.Cut(word, "=")
			field := Field{name, cmp.Or(value, "0")}
			if r.IntN(3) > 0 {
				field.Value = strings.Repeat("v", r.IntN(3))
				given = slices.Insert(given, max(len(given)-r.IntN(2), 0), field)
			}
			want = append(want, field)
		}
		for i, at := 0, 0; at <= len(given); i++ {
			own := Field{"own" + strconv.Itoa(i), "1"}
			given, want = slices.Insert(given, at, own), append(want, own)
			at += 2 + r.IntN(9)
		}
		var lines strings.Builder
		for _, field := range want {
			lines.WriteString(field.Name + ":" + field.Value + "\r\n")
		}
		if got := string(parsedLayouts[section].appendLines(nil, given)); got != lines.String() {
			t.Fatalf("%s is\n%s\nwant\n%s", section, got, &lines)
		}
	}
}
