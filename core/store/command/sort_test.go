package command

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSortAgreesWithPlainComparisons(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for range 200 {
		n, alpha, descending := newTestNode(), r.IntN(2) == 0, r.IntN(2) == 0
		list := make([]string, 1+r.IntN(200))
		for i := range list { // leading zeros give equal numbers, and equal prefixes
			list[i] = fmt.Sprintf("%0*d", r.IntN(13), r.IntN(len(list))<<(r.IntN(2)*31))
		}
		n.runf(t, "RPUSH l %s", strings.Join(list, " "))
		offset, count := r.IntN(3), r.IntN(len(list)+5)>>r.IntN(3)
		request := fmt.Sprintf("SORT l LIMIT %d %d", offset, count)
		slices.Sort(list)
		if alpha {
			request += " ALPHA"
		} else {
			number := func(text string) int { value, _ := strconv.Atoi(text); return value }
			slices.SortStableFunc(list, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
		}
		if descending {
			request += " DESC"
			slices.Reverse(list)
		}
		var want []string
		for _, element := range list[min(offset, len(list)):min(offset+count, len(list))] {
			want = append(want, replyBulk(element))
		}
		if got := n.run(request); got != replyArray(want...) {
			t.Fatalf("%s: %q, want %q", request, got, want)
		}
	}
}
