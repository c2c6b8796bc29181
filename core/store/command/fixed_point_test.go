package command

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

// randomDecimal returns a number around the limits of parseFixedPoint. Binary fractions and runs of
// zeros and nines cause ties and carries.
func randomDecimal(r *rand.Rand) []byte {
	text := []byte("-")[:r.IntN(2)]
	if r.IntN(4) == 0 {
		return strconv.AppendFloat(text, math.Ldexp(float64(r.Int64N(1<<r.IntN(50))), -r.IntN(20)), 'f', 19, 64)
	}
	alphabet := []string{"0123456789", "0000000001", "9"}[r.IntN(3)]
	point := 1 + r.IntN(1+r.IntN(14))
	for i := range point + r.IntN(22) {
		if i == point {
			text = append(text, '.')
		} else {
			text = append(text, alphabet[r.IntN(len(alphabet))])
		}
	}
	return text
}

func TestShortDecimalsAddLikeExtendedFloats(t *testing.T) {
	const pairs = 30_000
	r, added := rand.New(rand.NewPCG(2, 1)), 0
	for range pairs {
		first, second := randomDecimal(r), randomDecimal(r)
		got, ok := addShortDecimals(nil, first, second)
		if !ok {
			continue
		}
		added++
		a, _ := parseExtended(first)
		b, _ := parseExtended(second)
		sum, _ := addExtended(a, b)
		if want := trimDecimals(sum.Append(nil, 'f', extendedDecimals)); !bytes.Equal(got, want) {
			t.Fatalf("%s + %s = %s, want %s", first, second, got, want)
		}
	}
	if added < pairs/2 {
		t.Errorf("only %d of %d pairs are short", added, pairs)
	}
}
