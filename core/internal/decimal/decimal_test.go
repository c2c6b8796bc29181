package decimal

import (
	"strconv"
	"testing"
)

func TestFormatAgreesWithStrconv(t *testing.T) {
	var scratch [MaxLength]byte
	for i := range int64(10_001) { // every value of both groups of four digits
		for _, n := range []int64{i, i * 10_000, i*10_000 + 9999, i * 10_001, -i, i << 49} {
			if got := Format(n, &scratch); string(got) != strconv.FormatInt(n, 10) {
				t.Fatalf("%d is formatted as %q", n, got)
			}
			if length := Length(n); uint64(n) < WordLimit && Word(uint64(n), length) != computeWord(uint64(n), length) {
				t.Fatalf("%d has other digits in the table", n)
			}
			if got := Length(n); got != len(strconv.FormatInt(n, 10)) {
				t.Fatalf("%d has the length %d", n, got)
			}
		}
	}
}
