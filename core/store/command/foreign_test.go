package command

import "testing"

// TestHarmlessForeignParametersAreAccepted sends the CONFIG SET commands that setup scripts send.
func TestHarmlessForeignParametersAreAccepted(t *testing.T) {
	n := newTestNode()
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"CONFIG", "SET", "save", ""}, replyOK},
		{[]string{"CONFIG", "SET", "APPENDONLY", "No"}, replyOK},
		{[]string{"CONFIG", "SET", "slave-priority", "7"}, replyOK},
		{[]string{"CONFIG", "SET", "syslog-enabled", "yes"}, "-ERR CONFIG SET failed (possibly related to argument 'syslog-enabled') - can't set immutable config\r\n"},
		{[]string{"CONFIG", "GET", "hz", "repl-backlog-ttl"}, "*4\r\n$2\r\nhz\r\n$2\r\n10\r\n$16\r\nrepl-backlog-ttl\r\n$4\r\n3600\r\n"},
		{[]string{"CONFIG", "SET", "hz", "50", "repl-backlog-ttl", "60", "slave-read-only", "NO"}, replyOK},
		{[]string{"CONFIG", "GET", "h?"}, "*2\r\n$2\r\nhz\r\n$2\r\n50\r\n"},
		{[]string{"CONFIG", "GET", "Slave-Read-Only"}, "*2\r\n$15\r\nSlave-Read-Only\r\n$2\r\nno\r\n"},
		{[]string{"CONFIG", "SET", "hz", "1", "replica-read-only", "no", "slave-read-only", "no"}, "-ERR CONFIG SET failed (possibly related to argument 'slave-read-only') - duplicate parameter\r\n"},
		{[]string{"CONFIG", "SET", "hz", "fast"}, "-ERR CONFIG SET failed (possibly related to argument 'hz') - argument couldn't be parsed into an integer\r\n"},
		{[]string{"CONFIG", "GET", "hz"}, "*2\r\n$2\r\nhz\r\n$2\r\n50\r\n"},
		{[]string{"CONFIG", "SET", "commandlog-execution-slower-than", "7"}, replyOK},
		{[]string{"CONFIG", "GET", "slowlog-log-slower-than"}, "*2\r\n$23\r\nslowlog-log-slower-than\r\n$1\r\n7\r\n"},
		{[]string{"CONFIG", "SET", "nothing-of-the-kind", "7"}, "-ERR Unknown option or number of arguments for CONFIG SET - 'nothing-of-the-kind'\r\n"},
	} {
		words := make([][]byte, len(c.words))
		for i, word := range c.words {
			words[i] = []byte(word)
		}
		if got := string(n.do(words...)); got != c.want {
			t.Errorf("%q: %q, want %q", c.words, got, c.want)
		}
	}
}

// TestNames renames commands as a configuration file does.
func TestNames(t *testing.T) {
	n := Names{Own: "own:"}
	for _, pair := range [][2]string{{"FLUSHALL", ""}, {"config", "Cfg"}, {"get", "config"}, {"cfg", "setup"}} {
		if err := n.Rename(pair[0], pair[1]); err != nil {
			t.Fatal(err)
		}
	}
	for _, pair := range [][2]string{{"flushall", "x"}, {"set", "config"}, {"nothing", ""}} {
		if n.Rename(pair[0], pair[1]) == nil {
			t.Errorf("%s is renamed to %s", pair[0], pair[1])
		}
	}
	for word, want := range map[string]string{"flushall": "", "get": "", "cfg": "", "CONFIG": "get", "Setup": "config", "set": "set", "own:flushall": "flushall"} {
		spec := n.Resolve([][]byte{[]byte(word)})
		if spec == nil && want != "" || spec != nil && spec.Name != want {
			t.Errorf("%s is %v, not %q", word, spec, want)
		}
	}
	args := [][]byte{[]byte("setup"), []byte("gett")}
	if got := n.Refusal(args, n.Resolve(args)).Error(); got != "ERR unknown subcommand 'gett'. Try CONFIG HELP." {
		t.Errorf("got %q", got)
	}
}
