package command

// MatchesPattern reports whether KEYS with that pattern would return a key.
func MatchesPattern(pattern string, key []byte) bool {
	return pattern == "*" || globMatch([]byte(pattern), key, false)
}

// globMatch reports whether text matches a glob-style pattern, like Redis's stringmatchlen:
//
//	?   one byte                [abc] [a-z] [^a]   one byte in (or not in) a set
//	*   zero or more bytes      \x                 the byte x
//
// An unclosed set ends with the pattern, and a range may be given in either order. An empty text
// matches only the empty pattern, not even "*". The time is at most proportional to the product of
// the lengths, because only the last "*" is ever retried: it can absorb whatever an earlier one
// could.
func globMatch(pattern, text []byte, ignoreCase bool) bool {
	if len(text) == 0 {
		return len(pattern) == 0
	}
	p, t := 0, 0
	star, starText := -1, 0 // the last '*', and where in text its successor is being tried
	for t < len(text) {
		if p < len(pattern) && pattern[p] == '*' {
			if p == len(pattern)-1 {
				return true
			}
			t = nextCandidate(pattern[p+1], text, t, ignoreCase)
			star, starText = p, t
			p++
			continue
		}
		if p < len(pattern) {
			if pattern[p] == text[t] && isLiteral(pattern[p]) { // the common case
				p++
				t++
				continue
			}
			if size, ok := matchOne(pattern[p:], text[t], ignoreCase); ok {
				p += size
				t++
				continue
			}
		}
		if star < 0 {
			return false
		}
		starText = nextCandidate(pattern[star+1], text, starText+1, ignoreCase)
		p, t = star+1, starText
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}

// isLiteral reports whether a byte that begins an element of a pattern stands for itself.
func isLiteral(b byte) bool { return b != '*' && b != '?' && b != '[' && b != '\\' }

// literalPrefix returns the start of a pattern with which every match begins.
func literalPrefix(pattern []byte) []byte {
	end := 0
	for end < len(pattern) && isLiteral(pattern[end]) {
		end++
	}
	return pattern[:end]
}

// nextCandidate skips the bytes of text, from an offset on, that cannot match the element of a
// pattern that begins with first.
func nextCandidate(first byte, text []byte, at int, ignoreCase bool) int {
	if isLiteral(first) && !ignoreCase {
		for at < len(text) && text[at] != first {
			at++
		}
	}
	return at
}

// matchOne matches one byte against the first element of pattern, which is not '*', and returns the
// element's size.
func matchOne(pattern []byte, c byte, ignoreCase bool) (size int, ok bool) {
	switch {
	case pattern[0] == '?':
		return 1, true
	case pattern[0] == '[':
		return matchSet(pattern, c, ignoreCase)
	case pattern[0] == '\\' && len(pattern) >= 2:
		return 2, fold(pattern[1], ignoreCase) == fold(c, ignoreCase)
	}
	return 1, fold(pattern[0], ignoreCase) == fold(c, ignoreCase)
}

// matchSet matches a byte with the set at the start of the pattern.
func matchSet(pattern []byte, c byte, ignoreCase bool) (size int, ok bool) {
	i := 1
	negated := i < len(pattern) && pattern[i] == '^'
	if negated {
		i++
	}
	matched := false
	for i < len(pattern) && pattern[i] != ']' {
		switch rest := pattern[i:]; {
		case rest[0] == '\\' && len(rest) >= 2:
			matched = matched || rest[1] == c // an escaped byte is always case-sensitive
			i += 2
		case len(rest) >= 3 && rest[1] == '-':
			first, last := min(rest[0], rest[2]), max(rest[0], rest[2])
			folded := fold(c, ignoreCase)
			matched = matched || fold(first, ignoreCase) <= folded && folded <= fold(last, ignoreCase)
			i += 3
		default:
			matched = matched || fold(rest[0], ignoreCase) == fold(c, ignoreCase)
			i++
		}
	}
	// An unclosed set has no closing bracket to skip.
	return min(i+1, len(pattern)), matched != negated
}

func fold(c byte, ignoreCase bool) byte {
	if ignoreCase {
		return lower(c)
	}
	return c
}
