package command

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
)

// clientTest reports whether a connection matches one filter.
type clientTest func(*session.Session) bool

// optionTest is the test of one option.
type optionTest struct {
	option  string
	test    clientTest
	negated bool
}

// clientFilter selects the connections of CLIENT LIST and CLIENT KILL.
type clientFilter struct {
	// tests must all pass.
	tests []optionTest
	// ids are the IDs that all ID options list, or nil. excluded are those of NOT-ID, in order.
	ids, excluded []int64
	skipSelf      bool
}

// filterArguments document the options of a clientFilter.
var filterArguments = func() []Argument {
	arguments := []Argument{
		{Name: "client-id", Type: IntegerArgument, Token: "ID", Multiple: true},
		{Name: "client-type", Type: OneOf, Token: "TYPE", Arguments: clientTypes},
		{Name: "db", Type: IntegerArgument, Token: "DB"},
	}
	for _, name := range strings.Fields("user addr laddr ip name flags capa lib-name lib-ver") {
		arguments = append(arguments, Argument{Name: name, Type: StringArgument, Token: strings.ToUpper(name)})
	}
	for _, negated := range arguments {
		negated.Name, negated.Token = "not-"+negated.Name, "NOT-"+negated.Token
		arguments = append(arguments, negated)
	}
	arguments = append(arguments,
		Argument{Name: "maxage", Type: IntegerArgument, Token: "MAXAGE"}, Argument{Name: "idle", Type: IntegerArgument, Token: "IDLE"},
		Argument{Name: "skipme", Type: OneOf, Token: "SKIPME", Arguments: []Argument{token("YES", ""), token("NO", "")}})
	for i := range arguments {
		arguments[i].Optional = true
	}
	return arguments
}()

// matching returns the connections that the filter selects: in the order of its IDs, if it has any.
func (f *clientFilter) matching(c *Context) (found []*session.Session) {
	if f.ids == nil {
		found = slices.Collect(c.Sessions.All())
	}
	for _, id := range f.ids {
		found = append(found, c.Sessions.Find(id))
	}
	return slices.DeleteFunc(found, func(s *session.Session) bool {
		if s == nil || f.skipSelf && s == c.Session {
			return true
		}
		_, excluded := slices.BinarySearch(f.excluded, s.ID)
		fails := func(t optionTest) bool { return t.test(s) == t.negated }
		return excluded || slices.ContainsFunc(f.tests, fails)
	})
}

// parse parses the options. badID is the error for an ID that is not a number.
func (f *clientFilter) parse(c *Context, options [][]byte, badID Error) (err error) {
	for len(options) > 0 {
		if len(options) == 1 {
			return errSyntax
		}
		option, value := strings.ToLower(string(options[0])), options[1]
		name, negated := strings.CutPrefix(option, "not-")
		var test clientTest
		switch {
		case name == "id":
			ids, err := parseClientIDs(options[1:], badID)
			if err != nil {
				return err
			}
			options = options[1+len(ids):]
			if negated {
				f.excluded = append(f.excluded, ids...)
			} else {
				f.ids = append(f.ids, ids...)
			}
			continue
		case option == "skipme" && (isWord(value, "yes") || isWord(value, "no")):
			f.skipSelf, options = isWord(value, "yes"), options[2:]
			continue
		case option == "maxage", option == "idle":
			test, err = c.parseClientAge(name, value)
		default:
			test, err = c.parseClientTest(name, negated, string(value))
		}
		if err != nil {
			return err
		}
		// A repeated option replaces the first.
		f.tests = slices.DeleteFunc(f.tests, func(t optionTest) bool { return t.option == option })
		f.tests = append(f.tests, optionTest{option, test, negated})
		options = options[2:]
	}
	slices.Sort(f.excluded)
	return nil
}

// parseClientIDs parses IDs up to the next option.
func parseClientIDs(args [][]byte, badID Error) (ids []int64, err error) {
	for i, arg := range args {
		id, ok := keyspace.ParseInteger(arg)
		switch {
		case !ok && i > 0 && (i+1 < len(args) || badID != errClientID):
			return ids, nil
		case !ok, id < 1 && badID == errClientIDTooLow:
			return nil, badID
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// parseClientAge parses MAXAGE or IDLE, which match connections that are at least that many seconds
// old or idle.
func (c *Context) parseClientAge(name string, value []byte) (clientTest, error) {
	switch seconds, ok := keyspace.ParseInteger(value); {
	case !ok:
		return nil, Error("ERR " + name + " is not an integer or out of range")
	case seconds < 1:
		return nil, Error("ERR " + name + " should be greater than 0")
	case name == "idle":
		return func(s *session.Session) bool { return secondsSince(s.UsedWall, c.Wall) >= seconds }, nil
	default:
		return func(s *session.Session) bool { return secondsSince(s.CreatedWall, c.Wall) >= seconds }, nil
	}
}

// clientTexts are the filters that compare a text.
var clientTexts = map[string]func(*session.Session) string{
	"addr":     func(s *session.Session) string { return s.Address },
	"laddr":    func(s *session.Session) string { return s.LocalAddress },
	"name":     func(s *session.Session) string { return s.Name },
	"lib-name": func(s *session.Session) string { return s.LibraryName },
	"lib-ver":  func(s *session.Session) string { return s.LibraryVersion },
	"ip": func(s *session.Session) string {
		return strings.Trim(s.Address[:max(strings.LastIndexByte(s.Address, ':'), 0)], "[]")
	},
}

// parseClientTest parses a filter that has one value and a negated form. It does not negate.
func (c *Context) parseClientTest(name string, negated bool, value string) (clientTest, error) {
	shown, filter := strings.ToUpper(name), "provided"
	if negated {
		shown, filter = "NOT-"+shown, "NOT-"+shown
	}
	switch name {
	case "type":
		kind, err := parseClientType([]byte(value))
		return func(s *session.Session) bool { return typeOfSession(s) == kind }, err
	case "user":
		user := c.Users.Find(value)
		if user == nil {
			return nil, Error("ERR No such user '" + cString([]byte(value)) + "'")
		}
		return func(s *session.Session) bool { return s.User == user }, nil
	case "db":
		number, ok := keyspace.ParseInteger([]byte(value))
		if last := max(c.Databases, 1) - 1; !ok {
			return nil, Error("ERR " + shown + " is not an integer or out of range")
		} else if number < 0 || number > int64(last) {
			return nil, Error("ERR " + shown + " number should be between 0 and " + strconv.Itoa(last))
		}
		return func(s *session.Session) bool { return int64(s.Database) == number }, nil
	case "flags", "capa":
		known, lettersOf := "OSMPxbtRBdcuAUreTIiEN", sessionFlags
		if name == "capa" {
			known, lettersOf = "r", sessionCapabilities
		}
		if !hasLetters(known, value) {
			return nil, Error("ERR Unknown " + name + " found in the " + filter + " filter: " + cString([]byte(value)))
		}
		return func(s *session.Session) bool { return hasLetters(lettersOf(s), value) }, nil
	}
	text, known := clientTexts[name]
	if !known {
		return nil, errSyntax
	}
	return func(s *session.Session) bool { return value != "" && text(s) == value }, nil
}

// hasLetters reports whether all letters of wanted occur in letters.
func hasLetters(letters, wanted string) bool { return strings.Trim(wanted, letters) == "" }

func sessionCapabilities(s *session.Session) string {
	if s.FollowsRedirects {
		return "r"
	}
	return ""
}
