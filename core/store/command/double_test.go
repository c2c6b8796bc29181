package command

import (
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestIntegerScoresAgreeWithParseFloat(t *testing.T) {
	for _, text := range []string{"0", "-0", "000000012345", "-007", "999999999999999", "9007199254740993", "1767225600000", "+5", "", "-", "--1", "1-"} {
		want, err := strconv.ParseFloat(text, 64)
		if got, ok := parseScore([]byte(text)); ok != (err == nil) || ok && got != keyspace.ScoreOf(want) {
			t.Errorf("%q: got %v, %t", text, got.Float(), ok)
		}
	}
}
