package simfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A line is a line of a file that is neither empty nor a comment.
type line struct {
	number int
	text   string
	words  []string
	// added has the names of the nodes that an add-nodes line adds.
	added []string
	// together is set if they join at the same time.
	together bool
}

// trailingComment matches a # that stands alone, because #node-1 is a node's ID in a command.
var trailingComment = regexp.MustCompile(`\s#(\s.*)?$`)

// splitLines returns the lines that say something.
func splitLines(texts []string) (lines []line) {
	for i, text := range texts {
		text = strings.TrimSpace(text)
		if text == "" || text[0] == '#' {
			continue
		}
		words := strings.Fields(text)
		// The arguments of an input are arbitrary, as in a saved run.
		isInput := len(words) > 1 && words[1] == "input"
		isCommand := len(words) > 1 && words[1] == "command"
		switch {
		case isInput, isCommand && strings.Contains(text, `"`):
		case isCommand:
			text = trailingComment.ReplaceAllString(text, "")
		default:
			if at := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' }); at >= 0 {
				text = strings.Join(words[:at], " ")
			}
		}
		lines = append(lines, line{number: i + 1, text: text, words: strings.Fields(text)})
	}
	return lines
}

// isTimed reports whether the line begins with what is meant to be a time.
func (l *line) isTimed() bool { return strings.ContainsRune("0123456789.-", rune(l.text[0])) }

// checkCharacters returns an error for a character that cannot be seen, or that a word processor
// has put in place of a plain one. It also refuses quotes that would become part of a name.
func (l *line) checkCharacters() error {
	if len(l.words) > 1 && l.words[1] == "input" {
		return nil
	}
	isCommand := len(l.words) > 1 && l.words[1] == "command"
	for _, c := range l.text {
		switch {
		case unicode.Is(unicode.Cf, c):
			return fmt.Errorf("the line has the invisible character U+%04X: delete it", c)
		case strings.ContainsRune("‐‑–—−", c):
			return fmt.Errorf("the line has the dash %c: use the hyphen -", c)
		case isCommand && strings.ContainsRune("“”„", c):
			return fmt.Errorf(`the line has the quote %c: use the plain quote "`, c)
		case !isCommand && strings.ContainsRune(`"'“”„‘’`, c):
			return fmt.Errorf("the line has the quote %c: write the value without quotes or spaces", c)
		case c == unicode.ReplacementChar:
			return errors.New("the line is not in UTF-8: save the file in UTF-8")
		}
	}
	return nil
}

// keyOf returns the key of a word key=value.
func keyOf(word string) string {
	key, _, _ := strings.Cut(word, "=")
	return key
}
