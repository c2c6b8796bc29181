package realnodetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// recoveryPage runs the console blocks of docs/store/recovery.md in a shell. Only the names of the
// page's machines and of their data directory are replaced.
type recoveryPage struct {
	t *testing.T
	// blocks has the commands of each section's blocks that have not run yet.
	blocks map[string][]string
	// work is the shell's directory.
	work  string
	nodes []*nodetest.Process
}

func readRecoveryPage(t *testing.T, nodes []*nodetest.Process) *recoveryPage {
	text, err := os.ReadFile("../../../../docs/store/recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	page := &recoveryPage{t: t, blocks: map[string][]string{}, work: t.TempDir(), nodes: nodes}
	block, prompt := regexp.MustCompile("(?s)```console\n(.*?) *```"), regexp.MustCompile(`(?m)^ *\$ `)
	for section := range strings.SplitSeq(string(text), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		if title == "In Kubernetes" {
			continue // package e2e follows those procedures
		}
		for _, found := range block.FindAllStringSubmatch(section, -1) {
			page.blocks[title] = append(page.blocks[title], prompt.ReplaceAllString(found[1], ""))
		}
	}
	return page
}

// runNext runs a section's next block on each of the given hosts. If its last command only prints a
// plan, runNext repeats the block with --yes, as the page says.
func (p *recoveryPage) runNext(title string, hosts map[string]*nodetest.Process) {
	p.t.Helper()
	if len(p.blocks[title]) == 0 {
		p.t.Fatalf("%q has no further block", title)
	}
	block := p.blocks[title][0]
	p.blocks[title] = p.blocks[title][1:]
	for name, host := range hosts {
		output, err := p.run(block, name, host)
		if strings.Contains(output, "add --yes to proceed") {
			output, err = p.run(strings.TrimSpace(block)+" --yes", name, host)
		}
		if err != nil {
			p.t.Fatalf("%s: %v\n%s\n%s", title, err, block, output)
		}
	}
}

// run runs commands on the host of a node.
func (p *recoveryPage) run(commands, hostname string, node *nodetest.Process) (output string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	const programs = `embernode() { "$EMBERNODE" "$@"; }; hostname() { echo "$HOST"; }; `
	names := strings.NewReplacer("/var/lib/ember", node.Dir, "n0:6379", p.nodes[0].Address(), "n1:6379", p.nodes[1].Address())
	shell := exec.CommandContext(p.t.Context(), "sh", "-ec", programs+names.Replace(commands))
	shell.Dir = p.work
	shell.Env = append(os.Environ(), nodetest.AsCommand+"=1", "EMBERNODE="+self, "HOST="+hostname)
	printed, err := shell.CombinedOutput()
	return string(printed), err
}

// damageDataLog changes the first occurrence of a text in a node's data log.
func damageDataLog(t *testing.T, dir, text string) {
	files, _ := filepath.Glob(filepath.Join(dir, "data-*.wal"))
	if len(files) == 0 {
		t.Fatalf("%s has no data log", dir)
	}
	content, err := os.ReadFile(files[0])
	if err == nil {
		err = os.WriteFile(files[0], bytes.Replace(content, []byte(text), bytes.ToUpper([]byte(text)), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestCommandsOfTheRecoveryPage(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 3)
	page, onFirst := readRecoveryPage(t, nodes), map[string]*nodetest.Process{"n0": nodes[0]}
	first, last := servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[2].Address())
	const firstKey, lastKey = "b", "user:42" // in the slots 3300 and 15880
	first.Expect("OK", "SET", firstKey, "kept")
	last.Expect("OK", "SET", lastKey, "kept")
	subcommandOutput(t, "backup-cluster", filepath.Join(page.work, "backup", "monday"), nodes[0].Address())
	subcommandOutput(t, "export-rdb", "--dir", nodes[0].Dir, filepath.Join(nodes[0].Dir, "discarded-20260101T120000.000Z.rdb"))

	for _, title := range []string{"One shard is lost", "A node was forgotten"} {
		first.Expect("1", "DEL", firstKey)
		page.runNext(title, onFirst)
		first.Expect("kept", "GET", firstKey)
	}
	last.Expect("1", "DEL", lastKey)
	page.runNext("Data was deleted by mistake", onFirst)
	last.Expect("kept", "GET", lastKey)

	// The first node stands for each of the page's survivors.
	const lostVoters = "A majority of the voters is lost"
	page.runNext(lostVoters, map[string]*nodetest.Process{"n0": nodes[0], "n3": nodes[0], "n4": nodes[0]})
	first.Expect("OK", "SET", firstKey, "damaged")
	for _, node := range nodes {
		node.Stop(syscall.SIGTERM)
	}
	page.runNext(lostVoters, onFirst)
	damageDataLog(t, nodes[0].Dir, "damaged")
	page.runNext("A directory is damaged", onFirst)
	_, first = startAndDial(t, nodes[0].Dir, "--port", portOf(nodes[0]), "--cluster-require-full-coverage", "no")
	servertest.Await(t, "the survivor serves alone", func() bool { return first.Call("GET", firstKey) == "kept" })

	for title, blocks := range page.blocks {
		if len(blocks) > 0 {
			t.Errorf("%q has a block that this test does not run:\n%s", title, blocks[0])
		}
	}
}
