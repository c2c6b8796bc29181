package acl

import (
	"path"
	"strings"
	"testing"
)

// The categories of the test commands.
const (
	reads uint32 = 1 << iota
	writes
	admins
)

var testCommands = NewCommands([]string{"read", "write", "admin"}, []Command{
	{Name: "get", Categories: reads}, {Name: "set", Categories: writes}, {Name: "select"}, {Name: "auth", Exempt: true},
	{Name: "config", Categories: admins}, {Name: "config|get"}, {Name: "config|set", Categories: writes}, {Name: "publish"},
}, func(pattern string, text []byte) bool {
	matched, err := path.Match(pattern, string(text))
	return err == nil && matched
})

const secretHash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b" // of "secret"

// TestRulesMakeUsers checks the ACL LIST line, or the error, that rules produce for a new user.
// Package core compares the same with a live Redis.
func TestRulesMakeUsers(t *testing.T) {
	const none = "off sanitize-payload resetchannels -@all"
	for rules, want := range map[string]string{
		"":                                 none,
		"ON nopass ~* &* +@ALL":            "on nopass sanitize-payload ~* &* +@all",
		">secret #" + secretHash:           "off sanitize-payload #" + secretHash + " resetchannels -@all",
		">secret <secret":                  none,
		">secret nopass on":                "on nopass sanitize-payload resetchannels -@all",
		"<secret":                          "Error in ACL SETUSER modifier '<secret': The password you are trying to remove from the user does not exist",
		"#ABC":                             "Error in ACL SETUSER modifier '#ABC': " + string(errHash),
		"~a %R~b %rw~c %W~b %R~":           "off sanitize-payload ~a ~b ~c %R~ resetchannels -@all",
		"%~a":                              "Error in ACL SETUSER modifier '%~a': Syntax error",
		"%RR~a":                            "Error in ACL SETUSER modifier '%RR~a': Syntax error",
		"allkeys ~a":                       "Error in ACL SETUSER modifier '~a': " + string(errAfterKeys),
		"allkeys resetkeys ~a":             "off sanitize-payload ~a resetchannels -@all",
		"&a &b &a":                         "off sanitize-payload resetchannels &a &b -@all",
		"&* &a":                            "Error in ACL SETUSER modifier '&a': " + string(errAfterChannels),
		"+get +config|get +GET -config":    "off sanitize-payload resetchannels -@all +get -config",
		"+@read -@read +set":               "off sanitize-payload resetchannels -@all -@read +set",
		"+select|0 +SELECT|0 +select|1":    "off sanitize-payload resetchannels -@all +select|0 +select|1",
		"+select|0 +select":                "off sanitize-payload resetchannels -@all +select",
		"+@all -set -@all":                 none,
		"+nothing":                         "Error in ACL SETUSER modifier '+nothing': Unknown command or category name in ACL",
		"+@nothing":                        "Error in ACL SETUSER modifier '+@nothing': Unknown command or category name in ACL",
		"-select|0":                        "Error in ACL SETUSER modifier '-select|0': Unknown command or category name in ACL",
		"+config|nothing":                  "Error in ACL SETUSER modifier '+config|nothing': Unknown command or category name in ACL",
		"+config|get|x":                    "Error in ACL SETUSER modifier '+config|get|x': Allowing first-arg of a subcommand is not supported",
		"+select|":                         "Error in ACL SETUSER modifier '+select|': Syntax error",
		"+select|a\nb":                     "Error in ACL SETUSER modifier '+select|a\nb': Syntax error",
		"+":                                "Error in ACL SETUSER modifier '+': Unknown command or category name in ACL",
		"nonsense":                         "Error in ACL SETUSER modifier 'nonsense': Syntax error",
		"(~a +get) ( %W~b &c ) ()":         none + " (~a resetchannels -@all +get) (%W~b resetchannels &c -@all) (resetchannels -@all)",
		"(~a) clearselectors":              none,
		"(+get":                            "Unmatched parenthesis in acl selector starting at '(+get'.",
		"(+get (+set )":                    "Error in ACL SETUSER modifier '(+get (+set )': Syntax error",
		"(on)":                             "Error in ACL SETUSER modifier '(on)': Syntax error",
		")":                                "Error in ACL SETUSER modifier ')': Syntax error",
		"on >secret ~a &b +get (~c) reset": none,
		"skip-sanitize-payload alldbs":     "off skip-sanitize-payload resetchannels -@all",
	} { //unordered: each is a test of its own
		list := NewList(testCommands)
		_, err := list.Set("bob", strings.Split(rules, " "))
		if err != nil {
			if err.Error() != want || list.Find("bob") != nil {
				t.Errorf("%s: %v, want %s", rules, err, want)
			}
			continue
		}
		if got := list.Find("bob").Describe(); got != "user bob "+want {
			t.Errorf("%s:\n got %s\nwant user bob %s", rules, got, want)
		}
		copied := NewList(testCommands)
		if err := copied.Load("users", list.Text()); err != nil || copied.Text() != list.Text() {
			t.Errorf("%s: after a round trip: got %q (%v), want %q", rules, copied.Text(), err, list.Text())
		}
	}
}

// TestChecks checks which commands each set of rules allows, and the reason for each denial.
func TestChecks(t *testing.T) {
	requests := map[string]Request{
		"get a":       {Command: 0, Keys: []Key{{1, Read}}},
		"get a b":     {Command: 0, Keys: []Key{{1, Read}, {2, Read}}},
		"set a":       {Command: 1, Keys: []Key{{1, Write}}},
		"select 0":    {Command: 2},
		"select 1":    {Command: 2},
		"auth x":      {Command: 3},
		"config set":  {Command: 6},
		"publish x":   {Command: 7, FirstChannel: 1, Channels: 1},
		"publish x?":  {Command: 7, FirstChannel: 1, Channels: 1, Patterns: true},
		"publish xy?": {Command: 7, FirstChannel: 1, Channels: 1, Patterns: true},
	}
	for _, test := range []struct {
		rules, command string
		want           Denial
	}{
		{"", "get a", Denial{DeniedCommand, 0}},
		{"", "auth x", Denial{}},
		{"+get", "get a", Denial{DeniedKey, 1}},
		{"+get ~a", "get a b", Denial{DeniedKey, 2}},
		{"+get ~?", "get a b", Denial{}},
		{"+@all %W~a", "get a", Denial{DeniedKey, 1}},
		{"+@all %W~a", "set a", Denial{}},
		{"+select|0", "select 0", Denial{}},
		{"+select|0", "select 1", Denial{DeniedCommand, 0}},
		{"+@admin", "config set", Denial{}},
		{"+@admin -@write", "config set", Denial{DeniedCommand, 0}},
		{"+publish", "publish x", Denial{DeniedChannel, 1}},
		{"+publish &x*", "publish x", Denial{}},
		{"+publish &x*", "publish x?", Denial{DeniedChannel, 1}}, // a pattern must match literally
		{"+publish &x?", "publish x?", Denial{}},
		{"+get ~b (+get ~a)", "get a", Denial{}},
		{"+get ~a (+get ~b)", "get a b", Denial{DeniedKey, 2}}, // selectors do not combine
		{"~a (+get)", "get a", Denial{DeniedKey, 1}},
	} {
		list := NewList(testCommands)
		if _, err := list.Set("bob", strings.Split(test.rules, " ")); err != nil {
			t.Fatal(err)
		}
		request := requests[test.command]
		for word := range strings.FieldsSeq(test.command) {
			request.Args = append(request.Args, []byte(word))
		}
		if got := list.Find("bob").Check(&request); got != test.want {
			t.Errorf("%s, with rules %q: %v, want %v", test.command, test.rules, got, test.want)
		}
	}
}

func TestPasswords(t *testing.T) {
	list := NewList(testCommands)
	list.Set("bob", []string{">one", ">two"})
	if list.Authenticate("bob", []byte("one")) != nil {
		t.Error("a disabled user logged in")
	}
	list.Set("bob", []string{"on"})
	bob := list.Find("bob")
	for password, right := range map[string]bool{"one": true, "two": true, "three": false, "": false} { //unordered: each is a test of its own
		if (list.Authenticate("bob", []byte(password)) == bob) != right {
			t.Errorf("password %q accepted: %t", password, !right)
		}
	}
	if list.Authenticate("alice", nil) != nil {
		t.Error("an unknown user logged in")
	}
	list.SetDefaultPassword("secret")
	if u := list.Default(); u.Open() || list.Authenticate(DefaultName, []byte("secret")) != u || list.Authenticate(DefaultName, []byte("one")) != nil {
		t.Error("requirepass is not the password of the default user")
	}
}

// TestAFileReplacesAllUsersOrNone also checks that the error lists every mistake in the file.
func TestAFileReplacesAllUsersOrNone(t *testing.T) {
	list := NewList(testCommands)
	list.Set("old", nil)
	list.Set(DefaultName, []string{">secret"})
	old, standard, before := list.Find("old"), list.Default(), list.Text()
	err := list.Load("u.acl", "user a on\n\nbob on\nuser a off\nuser b +nothing <x +none <y\nuser c (+get\nuser")
	const want = "u.acl:3 should start with user keyword followed by the username. WARNING: Duplicate user 'a' found on line 4. " +
		"u.acl:5: Error in applying operation '+nothing': Unknown command or category name in ACL. " +
		"u.acl:5: The password you are trying to remove from the user does not exist. " +
		"u.acl:5: Error in applying operation '+none': Unknown command or category name in ACL. " +
		"u.acl:6: Unmatched parenthesis in selector definition.u.acl:7 should start with user keyword followed by the username. " +
		"WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
	if err == nil || err.Error() != want || list.Text() != before {
		t.Errorf("%v\nwant %s\n%s", err, want, list.Text())
	}
	if err := list.Load("u.acl", "  user old on  \r\nuser z  on\n"); err != nil {
		t.Fatal(err)
	}
	if !list.Has(old) || !list.Has(standard) || !list.Default().Open() || len(list.Users()) != 3 {
		t.Errorf("after a file without the default user there are\n%s", list.Text())
	}
}

func TestSetReportsLostChannels(t *testing.T) {
	for _, test := range []struct {
		before, rule string
		lost         bool
	}{
		{"&a", "&b", false}, {"&a", "resetchannels", true}, {"&a", "allchannels", false}, {"allchannels", "resetchannels", true},
		{"(&a)", "clearselectors", true}, {"", "+get", false},
	} {
		list := NewList(testCommands)
		list.Set("bob", []string{test.before})
		if lost, err := list.Set("bob", []string{test.rule}); lost != test.lost || err != nil {
			t.Errorf("%s after %s: lost %t (%v)", test.rule, test.before, lost, err)
		}
	}
}

func TestListsAreBounded(t *testing.T) {
	list := NewList(testCommands)
	for _, kind := range []string{"~", "&", ">", "+select|"} {
		rules := make([]string, maxRules+1)
		for i := range rules {
			rules[i] = kind + strings.Repeat("x", i%64+1) + string(rune('a'+i/64%26)) + string(rune('a'+i/1664))
		}
		if _, err := list.Set("bob", rules[:maxRules]); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		if _, err := list.Set("bob", rules[maxRules:]); err == nil || !strings.HasSuffix(err.Error(), string(errTooMany)) {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func TestLogMergesIdenticalDenials(t *testing.T) {
	var log Log
	deny := func(object string, wall int64) {
		log.Deny(Entry{Reason: DeniedKey, Context: "toplevel", Object: object, User: "bob", Client: object}, wall, 3)
	}
	deny("a", 1000)
	deny("b", 2000)
	deny("a", 3000)
	if latest := log.Latest(9); len(latest) != 2 || latest[0].Object != "a" || latest[0].Count != 2 || latest[0].Created != 1000 || latest[0].Updated != 3000 {
		t.Errorf("%+v", latest)
	}
	deny("a", 3001+mergeWindow)
	deny("c", 70_000)
	latest := log.Latest(-1)
	if latest = append(latest, log.Latest(2)...); len(latest) != 2 || latest[0].Object != "c" || latest[0].ID != 3 || latest[1].ID != 2 {
		t.Errorf("%+v", latest)
	}
	if len(log.Latest(9)) != 3 || log.Denials(DeniedKey) != 5 {
		t.Errorf("%d entries of %d denials", len(log.Latest(9)), log.Denials(DeniedKey))
	}
}
