package lua

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func randomText(r *rand.Rand, letters string, most int) string {
	text := make([]byte, r.IntN(most+1))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}

func TestShortDecimalsParseExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		text := randomText(r, "0123456789012345.", 16)
		want, err := strconv.ParseFloat(text, 64)
		if got, ok := parseNumber(text); ok != (err == nil) || ok && got != want {
			t.Fatalf("%q is %v, %v; want %v, %v", text, got, ok, want, err)
		}
	}
}

// A pattern that begins with a character skips ahead to it. One that begins with a set does not.
func TestSkippingFindsTheSameMatches(t *testing.T) {
	const program = `local s, p, all = %q, %q, {}
local function show(...) for i = 1, select('#', ...) do all[#all + 1] = tostring((select(i, ...))) end end
show(s:find(p, 2)) show(s:match(p)) show(s:gsub(p, '<%%0>')) show(s:gsub(p, string.upper, 2))
for part in s:gmatch(p) do show(part) end
return table.concat(all, ' ')`
	r, m := rand.New(rand.NewPCG(1, 2)), New()
	rests := []string{"", "*", "+", "?", "-", "b", "(b*)", ".", "$", "-c", "*(.)b"}
	for range 500 {
		lead := [...]string{"a", "a", "-", "*", "%.", "%%", "%a"}[r.IntN(7)]
		source, rest := randomText(r, "bc"+lead, 12), rests[r.IntN(len(rests))]
		want := run(t, m, fmt.Sprintf(program, source, "["+lead+"]"+rest), 1<<20)
		if got := run(t, m, fmt.Sprintf(program, source, lead+rest), 1+r.IntN(20)); got != want {
			t.Fatalf("%s%s in %q gives %s, want %s", lead, rest, source, got, want)
		}
	}
}

// A loop performs the iterators of pairs and ipairs itself, but calls one that is wrapped.
func TestLoopsAgreeWithTheirIterators(t *testing.T) {
	const program = `local t, all = {%s}, {}
local function wrap(f, ...) if %v then return function(...) return f(...) end, ... end return f, ... end
for k, v in wrap(ipairs(t)) do all[#all + 1] = k .. '=' .. tostring(v) end
for k in wrap(ipairs(t)) do all[#all + 1] = k end
for k, v, none in wrap(pairs(t)) do all[#all + 1] = k .. '=' .. tostring(v) .. tostring(none) end
for k, v in wrap(pairs(t)) do all[#all + 1], t[k] = k .. '=' .. tostring(v), nil end
return table.concat(all, ' ') .. tostring(next(t))`
	r, m := rand.New(rand.NewPCG(1, 3)), New()
	for range 200 {
		var fields strings.Builder
		for range r.IntN(12) {
			choices := []string{"1,", "false,", "nil,", fmt.Sprintf("[%d] = 2,", r.IntN(9)), fmt.Sprintf("f%d = 3,", r.IntN(9))}
			fields.WriteString(choices[r.IntN(len(choices))])
		}
		want := run(t, m, fmt.Sprintf(program, &fields, true), 1<<20)
		if got := run(t, m, fmt.Sprintf(program, &fields, false), 1<<20); got != want {
			t.Fatalf("{%s} gives %s, want %s", &fields, got, want)
		}
	}
}

// A constant name is looked up by its packed form, and a computed one by its bytes.
func TestConstantNamesAgreeWithComputedOnes(t *testing.T) {
	r, m := rand.New(rand.NewPCG(1, 4)), New()
	name := func() string { return strings.ReplaceAll(randomText(r, "aaaa0", 10), "0", `\0`) }
	for range 200 {
		program := "local t, k = {}\n"
		for i := range 30 {
			program += fmt.Sprintf("t['%s'], t['%s'], t[%d.5] = %[3]d, nil, %[3]d\n", name(), name(), i)
			program += fmt.Sprintf("k = '%s' if t['%[1]s'] ~= t[k] then return 'different' end\n", name())
		}
		if got := run(t, m, program+"return 'same'", 1<<20); got != "same" {
			t.Fatalf("%s gives %s", program, got)
		}
	}
}

func TestRepetitionsAgreeWithSingleCharacters(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	for _, item := range []string{".", "a", "%a", "%^", "[^a]", "[^]]", "[^^]", "[a^]", "[^%a]", "[a-b]"} {
		for range 100 {
			x, want := matcher{source: randomText(r, "aab^]", 6), pattern: item}, 0
			for x.fits(want, 0, len(item)) {
				want++
			}
			if got := countFitting(x.source, item); got != want {
				t.Fatalf("%s* matches %d characters of %q, want %d", item, got, x.source, want)
			}
		}
	}
}

func TestFinishedIteratorLeavesOthersAlone(t *testing.T) {
	const program = `local first = ('a'):gmatch('.') first() first()
local second = ('bc'):gmatch('.')
return second() .. tostring(first()) .. ('de'):gsub('.', function(c) return c:match('.') .. (second() or '') end)`
	if got := run(t, New(), program, 1); got != "bnildce" {
		t.Errorf("got %s", got)
	}
}

// A numeric string takes the slow path of an operator.
func TestArithmeticAgreesWithItsSlowPath(t *testing.T) {
	numbers, m := []string{"0", "-0", "1", "-7", "2.5", "1e308", "1e999", "-1e999", "nan", "-nan"}, New()
	for _, operator := range "+-*/%" {
		for _, x := range numbers {
			for _, y := range numbers {
				want := run(t, m, fmt.Sprintf("return '%s' %c '%s'", x, operator, y), 1)
				if got := run(t, m, fmt.Sprintf("return tonumber('%s') %c tonumber('%s')", x, operator, y), 1); got != want {
					t.Errorf("%s %c %s is %s, want %s", x, operator, y, got, want)
				}
			}
		}
	}
}

func TestClassTablesAgreeWithTheirDefinition(t *testing.T) {
	for pair := range 1 << 16 {
		c, class := byte(pair), byte(pair>>8)
		want := c == class
		if isLetter(class) && strings.IndexByte("acdlpsuwxz", class|0x20) >= 0 {
			want = belongs(c, class|0x20) == (class >= 'a')
		}
		if inClass(c, class) != want {
			t.Fatalf("%q in %%%c is not %v", c, class, want)
		}
	}
}

// Equal constants share an entry only if they are close, and constants of other types never do.
func TestConstantsKeepTheirValues(t *testing.T) {
	r, m := rand.New(rand.NewPCG(1, 6)), New()
	var constants, want []string
	for range 300 {
		number := strconv.Itoa(r.IntN(2 * sharedConstants))
		constant := [...]string{number, "'" + number + "'", "true", "false", "nil"}[r.IntN(5)]
		constants, want = append(constants, "show("+constant+")"), append(want, constant)
	}
	const show = `local function show(v) return type(v) == 'string' and "'" .. v .. "'" or tostring(v) end `
	got := run(t, m, show+"return table.concat({"+strings.Join(constants, ",")+"}, ' ')", 1<<20)
	if got != strings.Join(want, " ") {
		t.Errorf("got %s, want %s", got, want)
	}
}
