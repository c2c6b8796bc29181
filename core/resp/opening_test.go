package resp

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Few names and lengths, so that requests often have equal or similar openings.
var openedRequest = rapid.Custom(func(t *rapid.T) []byte {
	args := []string{rapid.SampledFrom([]string{"", "get", "GET", "set", "incr", "expire", "setrange", "incrbyfloat", "a-very-long-name-of-a-command"}).Draw(t, "name")}
	for range rapid.IntRange(0, 3).Draw(t, "arguments") {
		args = append(args, strings.Repeat("v", rapid.SampledFrom([]int{0, 1, 9, 10, 16, 99, 100, 101}).Draw(t, "length")))
	}
	return AppendCommand(nil, args...)
})

// appendAlike parses one request with an opening and returns its size, or 0.
func appendAlike(p *Parser, o *Opening, input []byte) (args [][]byte, size int) {
	var end [1]int
	args, _ = p.AppendAlike(o, nil, input, end[:])
	return args, end[0]
}

// AppendAlike parses requests with the same opening in one call, up to the first that differs or is
// incomplete.
func TestAppendAlikeParsesABatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first := openedRequest.Draw(t, "first")
		opening, ok := NewOpening(first)
		if !ok {
			return
		}
		input, alike := []byte(nil), 0
		for range rapid.IntRange(0, 5).Draw(t, "alike") {
			input = append(input, first...)
			alike++
		}
		input = append(input, openedRequest.Draw(t, "another")...)
		input = input[:rapid.IntRange(0, len(input)).Draw(t, "size")]
		ends := make([]int, rapid.IntRange(0, 6).Draw(t, "room"))
		var one, other Parser
		before := [][]byte{[]byte("before")}
		got, count := one.AppendAlike(&opening, before, input, ends)
		if least := min(alike, len(ends), len(input)/len(first)); count < least || count > len(ends) {
			t.Fatalf("%d requests of %q by the opening of %q, want %d", count, input, first, least)
		}
		want, at := before, 0
		for i := range count {
			extended, size, err := other.AppendNext(want, input[at:])
			if at += size; err != nil || size == 0 || at != ends[i] {
				t.Fatalf("request %d ends at %d, want %d, %v", i, ends[i], at, err)
			}
			want = extended
		}
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

// Parsing with a cached opening gives the same result as the general path, and rejects requests
// with another prefix.
func TestOpeningAgreesWithTheGeneralPath(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first := openedRequest.Draw(t, "first")
		second := first
		if rapid.Bool().Draw(t, "another") {
			second = openedRequest.Draw(t, "second")
		}
		opening, ok := NewOpening(first)
		if !ok {
			return
		}
		if !opening.Begins(first) {
			t.Fatalf("%q does not begin with its own opening", first)
		}
		limits := Limits{MaxBulk: rapid.SampledFrom([]int{0, 0, 3, 20, 100}).Draw(t, "limit")}
		for size := range len(second) + 1 {
			input := second[:size]
			begins := size >= opening.size && bytes.Equal(input[:opening.size], first[:opening.size])
			if got := opening.Begins(input); got != begins {
				t.Fatalf("%q begins with the opening of %q: %v", input, first, got)
			}
			if !begins {
				continue
			}
			one, other := Parser{Limits: limits}, Parser{Limits: limits}
			got, n := appendAlike(&one, &opening, input)
			want, m, err := other.AppendNext(nil, input)
			if n == 0 && m > 0 && limits.MaxBulk == 0 || n > 0 && (err != nil || n != m) {
				t.Fatalf("%q by the opening of %q: %d bytes, want %d, %v", input, first, n, m, err)
			}
			for i := range got {
				if !bytes.Equal(got[i], want[i]) || len(got) != len(want) || cap(got[i]) != len(got[i]) {
					t.Fatalf("%q by the opening of %q: %q, want %q", input, first, got, want)
				}
			}
		}
	})
}

// An opening bypasses neither the parser's limits nor a request in progress.
func TestOpeningRespectsLimits(t *testing.T) {
	request := AppendCommand(nil, "GET", "key:1")
	opening, ok := NewOpening(request)
	if !ok {
		t.Fatalf("%q has no opening", request)
	}
	unauthenticated, failed, waiting := Parser{}, Parser{}, Parser{}
	unauthenticated.SetAuthenticated(false)
	if _, _, err := failed.AppendNext(nil, []byte("*x\r\n")); err == nil {
		t.Fatal("no error")
	}
	if _, n, err := waiting.AppendNext(nil, []byte("*2\r\n$3\r\n")); n != 0 || err != nil {
		t.Fatal(n, err)
	}
	for name, p := range map[string]*Parser{"unauthenticated": &unauthenticated, "failed": &failed, "waiting": &waiting, "few arguments": {Limits: Limits{MaxArguments: 1}}} {
		if args, n := appendAlike(p, &opening, request); n != 0 {
			t.Errorf("%s: read %q", name, args)
		}
	}
}

func FuzzNewOpening(f *testing.F) {
	for _, seed := range []string{"*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "*2\r\n$3\r\nGET\r\n$1", "*3\r\n$20\r\n", "*2\r\n$0\r\n\r\n$9\r\n123456789\r\n"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		opening, ok := NewOpening(request)
		if ok && !opening.Begins(request) {
			t.Fatalf("%q does not begin with its own opening %+v", request, opening)
		}
		if !ok {
			return
		}
		var one, other Parser
		got, n := appendAlike(&one, &opening, request)
		want, m, err := other.AppendNext(nil, request)
		if n > 0 && (err != nil || n != m || len(got) != len(want)) {
			t.Fatalf("%q: %q of %d bytes, want %q of %d, %v", request, got, n, want, m, err)
		}
	})
}
