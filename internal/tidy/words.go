package tidy

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

var (
	// termPattern matches an identifier, a hyphenated name or a flag. It also matches an escape
	// sequence and a punctuation character, which end a phrase.
	termPattern = regexp.MustCompile(`\\.|[\w-]+|[^\s/]`)
	// wordPattern matches one word of a term, which may be in camel case.
	wordPattern = regexp.MustCompile(`[A-Z]?[a-z]+|[^a-z_-]`)
	// recordedName matches the last element of the name in a line of an API record.
	recordedName = regexp.MustCompile(`(?m)^\S+\.(\w+): `)
)

// retiredPhrase is one form of an entry of retired.
type retiredPhrase struct {
	words       []string
	replacement string
}

// retiredByFirstWord indexes the retired phrases by their first word.
var retiredByFirstWord = sync.OnceValue(func() map[string][]retiredPhrase {
	index := map[string][]retiredPhrase{}
	for forms, replacement := range retired {
		for form := range strings.SplitSeq(forms, ", ") {
			words := strings.Fields(form)
			index[words[0]] = append(index[words[0]], retiredPhrase{words, replacement})
		}
	}
	return index
})

// frozenNames returns frozenTerms and the exported names in the records of internal/api.
func frozenNames(root string) (map[string]bool, error) {
	frozen := map[string]bool{}
	for _, term := range frozenTerms {
		frozen[term] = true
	}
	records, err := fs.Glob(os.DirFS(root), "internal/api/record/*.txt")
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		text, err := fs.ReadFile(os.DirFS(root), record)
		if err != nil {
			return nil, err
		}
		for _, match := range recordedName.FindAllSubmatch(text, -1) {
			frozen[string(match[1])] = true
		}
	}
	return frozen, nil
}

func (c *checker) checkGoWords(file *goFile, frozen map[string]bool) {
	base := path.Base(file.name)
	if base == "deprecated.go" || base == "deprecated_test.go" ||
		file.name == "internal/tidy/vocabulary.go" {
		return
	}
	c.checkWords(file.name, 1, base, frozen)
	for _, group := range file.syntax.Comments {
		var lines []string
		for _, comment := range group.List {
			lines = append(lines, comment.Text)
		}
		c.checkWords(file.name, c.module.line(group.Pos()), strings.Join(lines, "\n"), frozen)
	}
	for node := range ast.Preorder(file.syntax) {
		switch node := node.(type) {
		case *ast.Ident:
			c.checkWords(file.name, c.module.line(node.Pos()), node.Name, frozen)
		case *ast.BasicLit:
			if node.Kind == token.STRING && strings.Contains(node.Value, " ") {
				c.checkWords(file.name, c.module.line(node.Pos()), node.Value, frozen)
			}
		}
	}
}

// checkWords reports the retired words in a text that starts on the given line. A phrase may span
// lines. Words in capitals, such as Redis keywords, never match.
func (c *checker) checkWords(file string, firstLine int, text string, frozen map[string]bool) {
	var words []string
	var lines []int
	for i, line := range strings.Split(text, "\n") {
		for _, term := range termPattern.FindAllString(line, -1) {
			parts := []string{""} // a frozen name matches nothing
			if !frozen[term] {
				parts = wordPattern.FindAllString(term, -1)
			}
			for _, word := range parts {
				words, lines = append(words, strings.ToLower(word)), append(lines, firstLine+i)
			}
		}
	}
	for i, word := range words {
		for _, phrase := range retiredByFirstWord()[word] {
			if slices.Equal(words[i:min(i+len(phrase.words), len(words))], phrase.words) {
				c.report(file, lines[i], RuleRetiredWord, "%q is retired: use %s",
					strings.Join(phrase.words, " "), phrase.replacement)
			}
		}
	}
}
