package logging

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func openTestLog(t *testing.T, path, format string) (*Output, *slog.Logger) {
	t.Helper()
	output, err := Open(path, os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(output.Close)
	output.Configure("notice", format)
	return output, output.Logger()
}

// No line is lost or duplicated when the log file is renamed, deleted or unreachable.
func TestRotatedLogLosesNoLine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "ember.log")
	_, log := openTestLog(t, path, "legacy")
	log.Info("one")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	log.Info("two")
	log.Info("three")
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	log.Info("four")
	if err := os.Rename(dir+".away", dir); err != nil {
		t.Fatal(err)
	}
	log.Info("five")
	for file, want := range map[string]string{path + ".1": "one", path: "two three four five"} {
		var words []string
		for _, line := range servertest.LogLines(t, file) {
			words = append(words, line[strings.LastIndexByte(line, ' ')+1:])
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%s has %q, want %q", file, got, want)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	log.Info("six")
	if lines := servertest.LogLines(t, path); len(lines) != 1 || !strings.HasSuffix(lines[0], "six") {
		t.Errorf("after a deletion the log has %q", lines)
	}
}

// Levels have Redis's marks and names, and untrusted text cannot escape from its field.
func TestLineFormats(t *testing.T) {
	hostile := "x\r\n4711:M fake \x1b[31m=\""
	for format, want := range map[string]string{
		"legacy": `^\d+:M \d\d [A-Z][a-z]{2} 20\d\d \d\d:\d\d:\d\d\.\d{3} ([*#]) it happens name="x\\r\\n4711:M fake \\x1b\[31m=\\"" count=3 word=plain$`,
		"logfmt": `^time=\S+ level=(notice|warning) msg="it happens" name="x\\r\\n4711:M fake \\x1b\[31m=\\"" count=3 word=plain$`,
		"json": `^\{"time":"\S+","level":"(notice|warning)","msg":"it happens",` +
			`"name":"x\\r\\n4711:M fake \\u001b\[31m=\\"","count":3,"word":"plain"\}$`,
	} {
		path := filepath.Join(t.TempDir(), "log")
		_, log := openTestLog(t, path, format)
		var signs []string
		log.Info("it happens", "name", hostile, "count", 3, "word", "plain")
		log.Warn("it happens", "name", hostile, "count", 3, "word", "plain")
		log.Error("it happens", "name", hostile, "count", 3, "word", "plain")
		log.Debug("not shown")
		for _, line := range servertest.LogLines(t, path) {
			match := regexp.MustCompile(want).FindStringSubmatch(line)
			if match == nil {
				t.Fatalf("%s: %s", format, line)
			}
			signs = append(signs, match[1])
		}
		if got := strings.Join(signs, " "); got != "* # #" && got != "notice warning warning" {
			t.Errorf("%s: the levels are %s", format, got)
		}
	}
}

func TestFloodsAreCounted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	_, log := openTestLog(t, path, "logfmt")
	const early, flood = 2 * 50, 1000
	for range early {
		log.Warn("not limited")
	}
	limiter := NewLimiter(log.Handler())
	log = slog.New(limiter)
	for i := range flood {
		log.Warn("a client is closed", "client", i)
	}
	log.Warn("another message")
	limiter.Close()
	lines := servertest.LogLines(t, path)
	if most := early + 50 + 20; len(lines) < early+50 || len(lines) > most {
		t.Errorf("%d lines", len(lines))
	}
	accounted := 0
	for _, line := range lines {
		if strings.Contains(line, "a client is closed") {
			leftOut := 0
			if _, count, ok := strings.Cut(line, "left_out="); ok {
				fmt.Sscan(count, &leftOut)
			}
			accounted += 1 + leftOut
		}
	}
	if accounted != flood || !strings.Contains(lines[len(lines)-1], fmt.Sprintf("client=%d left_out=", flood-1)) {
		t.Errorf("%d of %d are accounted for, the last line is %s", accounted, flood, lines[len(lines)-1])
	}
}

// The node's log events keep their level and text.
func TestLogEvent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	_, log := openTestLog(t, path, "legacy")
	LogEvent(log, &core.LogEvent{Event: core.ClusterDown, Details: []core.LogField{{Name: "slots_without_owner", Value: "0-9 11"}}, LeftOut: 2})
	if line := servertest.LogLines(t, path)[0]; !strings.HasSuffix(line, ` # Cluster state changed: fail slots_without_owner="0-9 11" left_out=2`) {
		t.Error(line)
	}
}
