package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
)

// These tests keep docs/store/production.md, its example and deploy/ in step with the settings that
// the other pages recommend. A program cannot recognize every recommendation, so each setting that
// a page names must be on the production page, or in one of the two lists below.

const (
	repository     = "../../../"
	productionPage = "docs/store/production.md"
)

// onlyDescribed are the settings that pages name without recommending them. A sentence that advises
// one of them fails the test.
var onlyDescribed = []string{
	"aclfile", "aof-disk-reserve", "auto-aof-rewrite-percentage", "bind", "client-query-buffer-limit", "clock-drift-bound",
	"cluster-allow-reads-when-down", "cluster-migration-barrier", "cluster-port", "cluster-replica-no-failover", "cluster-voter",
	"cluster-voters", "daemonize", "dbfilename", "grace", "hll-sparse-max-bytes", "io-threads", "lease", "logfile", "loop",
	"maxclients", "port", "pprof", "rdb-format", "redis-version", "repl-backlog-size", "replica-priority",
	"replication-ack", "shutdown-timeout", "standalone", "stream-node-max-entries", "timeout", "tls-auth-clients",
	"tls-auth-clients-user", "tls-ca-cert-file", "tls-cert-file", "tls-ciphers", "tls-client-cert-file", "tls-port",
	"tracking-table-max-keys",
}

// steps are the settings that a page asks for, but that are no choice for a cluster in production.
// Most are steps of a procedure.
var steps = map[string][]string{
	"backup.md":      {"protected-mode no", "replace-original yes"},
	"migrating.md":   {"notify-keyspace-events AE", "rdb-format valkey-9", "rdb-skip-module-keys yes"},
	"node.md":        {"port", "port 0", "unixsocket", "port %i --dir /var/lib/ember/%i --http-address :2%i"},
	"persistence.md": {"stop-writes-on-bgsave-error yes"},
	"recovery.md":    {"replica-priority 0"},
	"security.md":    {"protected-mode", "cluster-secret-mode", "cluster-secret-mode accept", "tls-cluster-mode"},
	"sharing.md":     {"ignore-shared-settings yes"},
	"standalone.md":  {"sentinel-auth no", "sentinel-master-name", "timeout check"},
}

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	sentenceEnd = regexp.MustCompile(`\.[*)]*\s|\n\n|\|\n`)
	advice      = regexp.MustCompile(`(?i)\b(set|give|add|raise|lower|use|turn|limit|prefer|recommend\w*|should)\b`)
)

// A mention is a place where a page names a setting.
type mention struct {
	name, value string
	// advised is set if a word of advice precedes the setting in its sentence.
	advised bool
}

func (m mention) String() string { return strings.TrimSpace(m.name + " " + m.value) }

// mentions returns the settings that a text names as code, outside its code blocks.
func mentions(text string) (all []mention) {
	for _, sentence := range sentenceEnd.Split(codeBlock.ReplaceAllString(text, ""), -1) {
		for _, at := range codeSpan.FindAllStringSubmatchIndex(sentence, -1) {
			code := strings.Join(strings.Fields(sentence[at[2]:at[3]]), " ")
			code = strings.TrimPrefix(code, "CONFIG SET ")
			code = strings.TrimPrefix(code, "--")
			name, value, _ := strings.Cut(code, " ")
			if definition, found := settings.Lookup(name); !found || definition.Name != name {
				continue
			}
			before := codeSpan.ReplaceAllString(sentence[:at[0]], "")
			all = append(all, mention{name: name, value: value, advised: advice.MatchString(before)})
		}
	}
	return all
}

func readRepository(t *testing.T, name string) string {
	text, err := os.ReadFile(repository + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// productionTable returns the cells of the first table under a heading of the production page,
// without its header.
func productionTable(t *testing.T, heading string) (rows [][]string) {
	_, section, _ := strings.Cut(readRepository(t, productionPage), "# "+heading+"\n")
	_, table, _ := strings.Cut(section, "---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for line := range strings.Lines(table) {
		rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
	}
	if len(rows) == 0 {
		t.Fatalf("%s has no table under %q", productionPage, heading)
	}
	return rows
}

// productionExample returns the lines of the production page's configuration file.
func productionExample(t *testing.T) []string {
	_, example, found := strings.Cut(readRepository(t, productionPage), "```text\n")
	if !found {
		t.Fatalf("%s has no configuration file", productionPage)
	}
	example, _, _ = strings.Cut(example, "```")
	return strings.Split(example, "\n")
}

// productionSettings returns the settings in the production page's tables and in its example, each
// as "name" and as "name value". A remark in its prose does not count, because it need give no case.
func productionSettings(t *testing.T) map[string]bool {
	has := map[string]bool{}
	add := func(m mention) {
		has[m.name] = true
		has[m.String()] = true
	}
	for _, line := range productionExample(t) {
		name, value, _ := strings.Cut(line, " ")
		add(mention{name: name, value: value})
	}
	for _, heading := range []string{"Choose the durability", "Turn on the recommended settings", "Special cases"} {
		for _, row := range productionTable(t, heading) {
			for _, m := range mentions(strings.Join(row, " ")) {
				add(m)
			}
		}
	}
	// The table with a column for each kind of data has the name in one cell, and the values in others.
	for _, row := range productionTable(t, "Two kinds of data") {
		for _, m := range mentions(row[0]) {
			for _, value := range codeSpan.FindAllStringSubmatch(strings.Join(row[1:], " "), -1) {
				add(mention{name: m.name, value: value[1]})
			}
		}
		for _, m := range mentions(strings.Join(row[1:], " ")) {
			add(m)
		}
	}
	return has
}

func TestProductionPageHasWhatOtherPagesRecommend(t *testing.T) {
	paths, err := filepath.Glob(repository + "docs/store/*.md")
	if err != nil || len(paths) == 0 {
		t.Fatal("there are no pages: ", err)
	}
	production := productionSettings(t)
	used := map[string]bool{}
	for _, path := range paths {
		page := filepath.Base(path)
		if page == "production.md" || page == "settings.md" || page == "what-if.md" {
			continue // the last two are lists of settings
		}
		for _, m := range mentions(readRepository(t, "docs/store/"+page)) {
			switch {
			case production[m.String()], production[m.name] && !m.advised:
			case slices.Contains(steps[page], m.String()):
				used[page+" "+m.String()] = true
			case m.advised:
				t.Errorf("%s recommends %q: add it to a table of %s, or to steps", page, m, productionPage)
			case slices.Contains(onlyDescribed, m.name):
				used[m.name] = true
			default:
				t.Errorf("%s names %q: add it to a table of %s, or to onlyDescribed", page, m, productionPage)
			}
		}
	}
	for _, name := range onlyDescribed {
		if !used[name] {
			t.Errorf("remove %q from onlyDescribed", name)
		}
	}
	for page, asked := range steps {
		for _, setting := range asked {
			if !used[page+" "+setting] {
				t.Errorf("remove %q from the steps of %s", setting, page)
			}
		}
	}
}

func TestExampleAndDeployHaveTheRecommendedSettings(t *testing.T) {
	for _, row := range productionTable(t, "Turn on the recommended settings") {
		named := mentions(row[0])
		if len(named) != 1 || named[0].value == "" {
			t.Fatalf("%s is not one setting with its value", row[0])
		}
		setting, mode := named[0], row[1]
		if !slices.Contains(productionExample(t), setting.String()) {
			t.Errorf("the example in %s lacks %q", productionPage, setting)
		}
		flag := "    - --" + setting.name + "=" + setting.value
		chartValue := strings.NewReplacer("yes", "true", "no", "false").Replace(setting.value)
		lines := map[string]string{
			"deploy/systemd/ember.conf":     setting.String(),
			"deploy/compose.yaml":           flag,
			"deploy/helm/ember/values.yaml": "  " + setting.name + ": " + chartValue,
		}
		if mode != "cluster" {
			lines["deploy/compose.standalone.yaml"] = flag
		}
		for file, line := range lines {
			if !strings.Contains(readRepository(t, file), "\n"+line+"\n") {
				t.Errorf("%s lacks the line %q", file, line)
			}
		}
	}
}
