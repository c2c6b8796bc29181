package command

import (
	"strings"
	"testing"
)

func TestElementsAreFoundAmongArguments(t *testing.T) {
	for _, request := range []string{
		"HGET k ELEMENT", "HSET k ELEMENT v f v", "HINCRBY k ELEMENT 1", "SADD k ELEMENT m", "SISMEMBER k ELEMENT", "ZADD k NX 1 ELEMENT", "ZINCRBY k 1 ELEMENT",
		"HSETEX k EX 1 FIELDS 1 ELEMENT v", "ZRANK k ELEMENT WITHSCORE",
		"GET k", "SET k v", "LPUSH k e", "ZRANGE k 0 1", "GEOPOS k", "SMOVE k l m",
	} {
		words := strings.Fields(request)
		at := Lookup([]byte(words[0])).ElementAmong(len(words))
		if want := strings.Contains(request, "ELEMENT"); at > 0 != want || want && words[at] != "ELEMENT" {
			t.Errorf("%s: the element is argument %d", request, at)
		}
	}
}
