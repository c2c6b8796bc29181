package aof

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
)

const manifestSuffix = ".manifest"

// Find returns the path of the manifest in dir, or else of the single file that Redis wrote before
// version 7. It returns "" if there is neither. subdirectory and name are the values of
// appenddirname and appendfilename.
func Find(dir, subdirectory, name string) string {
	for _, path := range []string{filepath.Join(dir, subdirectory, name+manifestSuffix), filepath.Join(dir, name)} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}
	return ""
}

// listFiles returns the files of a path that Find has returned, in the order of their commands.
func listFiles(path string) (files []string, err error) {
	if !strings.HasSuffix(path, manifestSuffix) {
		return []string{path}, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var base []string
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		fields := parseFields(line)
		switch file := filepath.Join(filepath.Dir(path), fields["file"]); {
		case !filepath.IsLocal(fields["file"]):
			return nil, fmt.Errorf("invalid line %.80q", line)
		case fields["type"] == "b" && base == nil:
			base = []string{file}
		case fields["type"] == "i":
			files = append(files, file)
		case fields["type"] != "h": // history, which a rewrite has replaced
			return nil, fmt.Errorf("invalid line %.80q", line)
		}
	}
	if len(base)+len(files) == 0 {
		return nil, errors.New("it lists no files")
	}
	return append(base, files...), nil
}

// parseFields returns the names and values on a line of a manifest, which are quoted like an inline
// command. It returns none for an invalid line.
func parseFields(line string) map[string]string {
	var parser resp.Parser
	words, _, _ := parser.Next([]byte(line + "\n"))
	fields := map[string]string{}
	for ; len(words) >= 2; words = words[2:] {
		fields[string(words[0])] = string(words[1])
	}
	return fields
}
