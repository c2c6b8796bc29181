package config

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/oserror"
)

// userRules are the words of a line about a user: the name, and the rules that make it.
type userRules []string

var (
	errNameless       = errors.New("user: wrong number of arguments")
	errDuplicateUser  = errors.New("user: Duplicate user found. A user can only be defined once in config files")
	errTwoUserSources = errors.New("aclfile: users are in that file, or in lines of the configuration that begin with user, but not in both")
)

// addUser notes a line about a user, if its rules are right.
func (v *otherDirectives) addUser(words []string) error {
	if len(words) == 0 {
		return errNameless
	}
	for _, known := range v.users {
		if known[0] == words[0] {
			return errDuplicateUser
		}
	}
	if _, err := command.NewUsers("").Set(words[0], words[1:]); err != nil {
		return errors.New("user: " + withoutSecret(err))
	}
	v.users = append(v.users, words)
	return nil
}

// NewUsers returns the initial access control list.
func (c *Config) NewUsers() *acl.List { return c.Users }

// completeUsers makes the access control list: of requirepass, and then of what the configuration says of users, or a file of their own.
func (c *Config) completeUsers(defined []userRules) error {
	password := c.Settings.RequirePass
	c.Users = command.NewUsers(password)
	c.Users.EveryChannel = c.Settings.NewUserChannels == settings.AllChannels
	for _, user := range defined {
		if _, err := c.Users.Set(user[0], append([]string{"reset"}, user[1:]...)); err != nil {
			return errors.New("user: " + withoutSecret(err)) // it is allchannels by default, and then another channel
		}
	}
	if file := c.UserFile(nil); file != nil {
		if len(defined) > 0 {
			return errTwoUserSources
		}
		if err := file.Load(c.Users); err != nil {
			return errors.New("aclfile: " + err.Error())
		}
	}
	switch standard := c.Users.Default(); {
	case password == "":
	case standard.AnyPassword():
		c.Users.SetDefaultPassword(password)
		c.warnings = append(c.warnings, warning{"user", "the user default has the password of requirepass, though its own rules ask for none"})
	case c.Users.Authenticate(acl.DefaultName, []byte(password)) != standard:
		c.warnings = append(c.warnings, warning{"requirepass", "the user default has rules of its own, and not this password"})
	}
	for _, user := range c.Users.Users() {
		if user.Flags()[0] == "off" {
			c.warnings = append(c.warnings, warning{"user", "nobody can log in as " + user.Name() + ", whose rules lack the word on"})
		}
	}
	return nil
}

// withoutSecret returns the text of an error about a rule, which it names unless that is a password.
func withoutSecret(err error) string {
	if wrong, ok := errors.AsType[*acl.RuleError](err); ok && strings.ContainsAny(wrong.Rule[:1], "<>#!") {
		return wrong.Problem.Error()
	}
	return err.Error()
}

// UserFile is the file that users are kept in, nil if there is none. Save reports
// its errors to log.
func (c *Config) UserFile(log *slog.Logger) *UserFile {
	switch path := c.AccessFile; {
	case path == "":
		return nil
	case filepath.IsAbs(path):
		return &UserFile{path: path, shown: path, log: log}
	default: // Redis, too, looks for it in the node's directory
		return &UserFile{path: filepath.Join(c.Dir, path), shown: path, log: log}
	}
}

// UserFile implements core.UserFile.
type UserFile struct {
	path string
	// shown is the path as the configuration has it.
	shown string
	log   *slog.Logger
}

// maxUserFile bounds what is read of a file with users, in bytes.
const maxUserFile = 64 << 20

// Load implements core.UserFile.
func (f *UserFile) Load(users *acl.List) error {
	info, err := os.Stat(f.path)
	if err == nil && info.Size() > maxUserFile {
		return errors.New("Error loading ACLs, the file '" + f.shown + "' is too large")
	}
	var text []byte
	if err == nil {
		text, err = os.ReadFile(f.path)
	}
	if err != nil {
		return errors.New("Error loading ACLs, opening file '" + f.shown + "': " + oserror.Reason(err))
	}
	return users.Load(f.shown, string(text))
}

// Save implements core.UserFile.
func (f *UserFile) Save(users *acl.List) error {
	err := replaceFile(f.path, []byte(users.Text()))
	if err != nil {
		f.log.Error("the users cannot be saved", "file", f.path, "error", err)
	}
	return err
}

// quoteWords writes words of a line so that splitWords reads them as they are.
func quoteWords(line string) string {
	words := strings.Split(line, " ")
	for i, word := range words {
		words[i] = quoteWord(word)
	}
	return strings.Join(words, " ")
}
