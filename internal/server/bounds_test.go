package server

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// takesNumber reports whether a setting's value is one number. Each placeholder must be listed, so
// that a new kind of number cannot escape the tests.
func takesNumber(t *testing.T, d *settings.Definition) bool {
	switch first, _, _ := strings.Cut(d.Syntax(), "|"); first {
	case "COUNT", "NUMBER", "BYTES", "SIZE", "LENGTH", "PORT", "MODE", "PERCENT", "PPM", "FACTOR", "0-100", "1",
		"MINUTES", "SECONDS", "MILLISECONDS", "MICROSECONDS":
		return true
	case "PATH", "NAME", "GROUP", "PASSWORD", "SECRET", "ADDRESS", "ADDRESS ...", "ADDRESS:PORT", "HOST:PORT,...", "POLICY", "LEVEL",
		"CLASSES", "LIST", "VERSIONS", "MAJOR.MINOR.PATCH", "SECONDS CHANGES ...", "CLASS HARD SOFT SECONDS ...":
	default:
		if first == d.Syntax() {
			t.Errorf("%s: is %s a number?", d.Name, first)
		}
	}
	return false
}

func TestEverySettingHasAnUpperBound(t *testing.T) {
	refuses := func(name, value string) bool {
		_, err := config.Parse([]string{"--" + name, value}, io.Discard)
		return err != nil
	}
	names := settings.Names()
	for _, d := range settings.Definitions() {
		names = append(names, d.Name)
		if !takesNumber(t, &d) {
			continue
		}
		// These are 2^63, and two that would wrap around to 1 and 0.
		for _, value := range []string{"9223372036854775808", "18446744073709551617", "17179869184gb"} {
			if !refuses(d.Name, value) {
				t.Errorf("%s accepts %s", d.Name, value)
			}
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		for _, word := range []string{"K", "1 1 ", "127.0.0.1 "} {
			if !refuses(name, strings.Repeat(word, 64<<10/len(word)+1)) {
				t.Errorf("%s accepts more than 64 KiB of %q", name, word)
			}
		}
	}
}

// largestValue returns the largest number that CONFIG SET accepts for a setting.
func largestValue(name string) string {
	s := settings.Default()
	low, high := int64(0), int64(math.MaxInt64)
	for low < high {
		if middle := high - (high-low)/2; s.Set(name, strconv.FormatInt(middle, 10)) == nil {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return strconv.FormatInt(low, 10)
}

// A bound that is too high shows as a size or a time that overflows.
func TestNodeWorksAtEveryUpperBound(t *testing.T) {
	const huge = " 9223372036854775807"
	values := map[string]string{"save": huge[1:] + huge, "client-output-buffer-limit": "normal" + huge + huge + huge}
	for _, d := range settings.Definitions() {
		if d.Changeable() && takesNumber(t, &d) {
			values[d.Name] = largestValue(d.Name)
		}
	}
	// These rightly refuse writes, or depend on the open file limit.
	for _, name := range []string{"min-in-sync", "min-replicas-to-write", "maxclients"} {
		delete(values, name)
	}
	_, address := serveInProcess(t, nil, "--cluster-init")
	c := servertest.Dial(t, address)
	servertest.Await(t, "the node serves", func() bool { return c.Call("EXISTS", "s") == "0" })
	for name, value := range values {
		c.Expect("OK", "CONFIG", "SET", name, value)
	}
	c.Expect("OK", "SLOWLOG", "RESET") // a command may have been slow under the default threshold

	c = servertest.Dial(t, address)
	for _, step := range [][2]string{
		{"CLIENT TRACKING ON", "OK"},
		{"SET s 1 EX 1000", "OK"},
		{"GET s", "1"},
		{"HSET h a 1", "1"},
		{"OBJECT ENCODING h", "listpack"},
		{"SADD set 1", "1"},
		{"OBJECT ENCODING set", "intset"},
		{"ZADD z 1 a", "1"},
		{"OBJECT ENCODING z", "listpack"},
		{"RPUSH l a", "1"},
		{"OBJECT ENCODING l", "listpack"},
		{"PFADD p a", "1"},
		{"PFDEBUG ENCODING p", "sparse"},
		{"XADD x MAXLEN ~ 1 1-1 a 1", "1-1"},
		{"XADD x MAXLEN ~ 1 1-2 a 1", "1-2"},
		{"XINFO STREAM x", "length 2 radix-tree-keys 1 "},
		{"EVAL return(#string.rep('a',1e6)) 0", "1000000"},
		{"SLOWLOG LEN", "0"},
		{"LATENCY LATEST", ""},
		{"AUTH nobody wrong", "WRONGPASS"},
		{"ACL LOG", "count 1 reason auth"},
		{"SAVE", "OK"},
		{"DBSIZE", "7"},
		{"CLUSTER INFO", "cluster_state:ok"},
	} {
		if got := c.Call(strings.Fields(step[0])...); !strings.HasPrefix(got, step[1]) || step[1] == "" && got != "" {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
}
