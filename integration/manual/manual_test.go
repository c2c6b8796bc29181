package manual

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var pages = []string{
	"README.md", "docs/store/connecting.md", "docs/library/embedding.md", "docs/library/embertest.md", "docs/library/member.md",
	"docs/library/member-replicas.md",
	"docs/simulator/your-program.md", "docs/simulator/workloads.md", "docs/simulator/postgres-tutorial.md",
}

// furtherTests names, by page, a file with tests of its samples that the page does not show.
var furtherTests = map[string]string{"docs/store/connecting.md": "testdata/connecting.go"}

const ember = "github.com/ember-cluster/ember"

// imports are the packages that a block may use without importing them.
var imports = []string{
	"context", "crypto/tls", "errors", "fmt", "log", "net", "os", "path/filepath", "strconv", "strings", "sync", "testing", "time",
	ember, ember + "/embertest", ember + "/member",
	"github.com/redis/go-redis/v9", "github.com/redis/go-redis/v9/maintnotifications", "github.com/redis/rueidis",
}

var (
	goBlock       = regexp.MustCompile("(?ms)^(?:<!-- (fails|from): ([^\n]*) -->\n)?```go\n(.*?)^```$")
	packageClause = regexp.MustCompile(`(?m)^package (\w+)$`)
	testFunction  = regexp.MustCompile(`(?m)^func (Test\w*)\(`)
)

func TestPages(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		t.Run(path.Base(page), func(t *testing.T) {
			m := newModule(t, root)
			text := read(t, filepath.Join(root, page))
			for _, match := range goBlock.FindAllStringSubmatchIndex(text, -1) {
				line, code := 1+strings.Count(text[:match[6]], "\n"), text[match[6]:match[7]]
				kind, argument := "", ""
				if match[2] >= 0 {
					kind, argument = text[match[2]:match[3]], text[match[4]:match[5]]
				}
				if kind == "from" {
					m.checkExcerpt(page, line, code, filepath.Join(root, argument))
				} else {
					m.add(page, line, code, argument)
				}
			}
			if file, found := furtherTests[page]; found {
				m.add(file, 1, read(t, file), "")
			}
			m.check()
		})
	}
}

// module is the module into which a page is copied.
type module struct {
	t        *testing.T
	dir      string
	programs []string
	// tests has the text that each test must fail with, or "" if it must pass.
	tests    map[string]string
	excerpts int
}

func newModule(t *testing.T, root string) *module {
	m := &module{t: t, dir: t.TempDir(), tests: map[string]string{}}
	// With these files, the go command chooses the tested versions and needs no checksum database.
	for _, name := range []string{"go.mod", "go.sum"} {
		m.write(name, read(t, filepath.Join(root, "integration", name)))
	}
	m.mustGo("mod", "edit", "-module", "example.com/app", "-replace", ember+"="+root)
	return m
}

// checkExcerpt checks that a block is part of a file, apart from its indentation and the lines that
// it replaces by "// ...".
func (m *module) checkExcerpt(page string, line int, code, file string) {
	m.excerpts++
	withoutTabs := strings.NewReplacer("\t", "").Replace
	rest := withoutTabs(read(m.t, file))
	for part := range strings.SplitSeq(withoutTabs(code), "// ...\n") {
		_, after, found := strings.Cut(rest, part)
		if !found {
			m.t.Errorf("%s:%d: the block is not part of %s", page, line, file)
			return
		}
		rest = after
	}
}

// add adds a block that starts on the given line of a page.
func (m *module) add(page string, line int, code, failure string) {
	name, position := fmt.Sprint("line", line), fmt.Sprintf("//line %s:%d\n", page, line)
	clause := packageClause.FindStringSubmatch(code)
	switch {
	case clause != nil && clause[1] == "main":
		m.write(name+"/main.go", position+code)
		m.programs = append(m.programs, name)
		return
	case clause != nil:
		code = position + strings.Replace(code, clause[0], "package app", 1)
	case isDeclarations(code):
		code = m.withImports(position + code)
	default:
		code = m.withImports(fmt.Sprintf(statementsTest, line, position+code))
	}
	m.write(name+"_test.go", code)
	tests := testFunction.FindAllStringSubmatch(code, -1)
	for _, test := range tests {
		m.tests[test[1]] = failure
	}
	if failure != "" && len(tests) == 0 {
		m.t.Errorf("%s:%d: the block is marked as failing, but has no test", page, line)
	}
}

const statementsTest = `
func TestLine%d(t *testing.T) {
	err := func(ctx context.Context, dir string) error {
%s
		return nil
	}(t.Context(), t.TempDir())
	if err != nil {
		t.Error(err)
	}
}`

func isDeclarations(code string) bool {
	_, err := parser.ParseFile(token.NewFileSet(), "", "package app\n"+code, 0)
	return err == nil
}

// withImports makes a file of declarations.
func (m *module) withImports(code string) string {
	file, err := parser.ParseFile(token.NewFileSet(), "", "package app\n"+code, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	header := "package app\n"
	for _, imported := range imports {
		name := strings.TrimPrefix(path.Base(strings.TrimSuffix(imported, "/v9")), "go-")
		if slices.ContainsFunc(file.Unresolved, func(used *ast.Ident) bool { return used.Name == name }) {
			header += fmt.Sprintf("import %q\n", imported)
		}
	}
	return header + code
}

// check runs the programs and the tests.
func (m *module) check() {
	if len(m.programs)+len(m.tests)+m.excerpts == 0 {
		m.t.Fatal("the page has no Go code to run")
	}
	for _, program := range m.programs {
		m.mustGo("run", "-mod=mod", "./"+program)
	}
	if len(m.tests) == 0 {
		return
	}
	m.mustGo("test", "-mod=mod", "-vet=off", "-c", "-o", "app.test", ".")
	for test, failure := range m.tests {
		output, err := m.run(filepath.Join(m.dir, "app.test"), "-test.timeout=2m", "-test.run=^"+test+"$")
		if failure == "" && err != nil {
			m.t.Errorf("%s: %v\n%s", test, err, output)
		} else if failure != "" && (err == nil || !strings.Contains(output, failure)) {
			m.t.Errorf("%s must fail with %q, but printed:\n%s", test, failure, output)
		}
	}
}

func (m *module) run(program string, args ...string) (string, error) {
	command := exec.Command(program, args...)
	command.Dir, command.Env = m.dir, append(os.Environ(), "GOWORK=off", "EMBERTEST_REPORT=off", "SIM_SEEDS=")
	output, err := command.CombinedOutput()
	return string(output), err
}

func (m *module) mustGo(args ...string) {
	if output, err := m.run("go", args...); err != nil {
		m.t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, output)
	}
}

func (m *module) write(name, text string) {
	name = filepath.Join(m.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
