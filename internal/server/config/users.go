package config

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/oserror"
	"github.com/ember-cluster/ember/internal/textfile"
)

// userDirective is a "user" line of the configuration.
type userDirective struct {
	name  string
	rules []string
	// position is where the directive stands; see Config.position.
	position string
}

// addUser validates and records a "user" directive.
func (c *Config) addUser(args []string) error {
	if len(args) == 0 {
		return errArgumentCount
	}
	user := userDirective{name: args[0], rules: args[1:], position: c.position}
	if slices.ContainsFunc(c.users, func(u userDirective) bool { return u.name == user.name }) {
		return errors.New("Duplicate user found. A user can only be defined once in config files")
	}
	if _, err := command.NewUsers("").Set(user.name, user.rules); err != nil {
		return errors.New(redact(err))
	}
	c.users = append(c.users, user)
	return nil
}

// NewUsers returns the initial access control list. Each call builds a new one, because a node
// modifies its list.
func (c *Config) NewUsers() *acl.List {
	users, _, err := c.buildUsers()
	if err != nil {
		panic("config: users that were validated are invalid: " + err.Error())
	}
	return users
}

// checkUsers reads the ACL file, if there is one, and validates the users as a whole.
func (c *Config) checkUsers() (err error) {
	if file := c.UserFile(nil); file != nil {
		if len(c.users) > 0 {
			return errors.New("aclfile: define users either in the ACL file or with user directives, not in both")
		}
		if c.aclText, err = file.read(); err != nil {
			return errors.New("aclfile: " + err.Error())
		}
	}
	_, warnings, err := c.buildUsers()
	c.warnings = append(c.warnings, warnings...)
	return err
}

// buildUsers applies requirepass first, and then the "user" directives or the ACL file.
func (c *Config) buildUsers() (users *acl.List, warnings []warning, err error) {
	password := c.Settings.RequirePass
	users = command.NewUsers(password)
	users.EveryChannel = c.Settings.NewUserChannels == settings.AllChannels
	for _, user := range c.users {
		// Rules that addUser accepted fail here if they add a channel to allchannels, which
		// acl-pubsub-default can grant.
		if _, err := users.Set(user.name, append([]string{"reset"}, user.rules...)); err != nil {
			return nil, nil, errors.New("user: " + redact(err))
		}
	}
	if c.AccessFile != "" {
		if err := users.Load(c.AccessFile, c.aclText); err != nil {
			return nil, nil, errors.New("aclfile: " + err.Error())
		}
	}
	switch {
	case password == "":
	case users.Default().AnyPassword():
		users.SetDefaultPassword(password)
		warnings = append(warnings, warning{"user", "requirepass overrides nopass in the rules of the default user"})
	case users.Authenticate(acl.DefaultName, []byte(password)) != users.Default():
		warnings = append(warnings, warning{"requirepass", "ignored, because the ACL rules of the default user do not accept this password"})
	}
	for _, user := range users.Users() {
		if user.Flags()[0] == "off" {
			warnings = append(warnings, warning{"user", "user " + user.Name() + " is disabled, because its rules do not include 'on'"})
		}
	}
	return users, warnings, nil
}

// redact returns the text of an ACL error, without the offending rule if that contains a password.
func redact(err error) string {
	if invalid, ok := errors.AsType[*acl.RuleError](err); ok && strings.ContainsAny(invalid.Rule[:1], "<>#!") {
		return invalid.Problem.Error()
	}
	return err.Error()
}

// UserFile returns the ACL file, or nil if aclfile is not set. Its Save method logs errors to log.
func (c *Config) UserFile(log *slog.Logger) *UserFile {
	switch path := c.AccessFile; {
	case path == "":
		return nil
	case filepath.IsAbs(path):
		return &UserFile{path: path, name: path, log: log}
	default: // relative to the data directory, as in Redis
		return &UserFile{path: filepath.Join(c.Dir, path), name: path, log: log}
	}
}

// UserFile is the ACL file. It implements core.UserFile.
type UserFile struct {
	path string
	// name is the path as it was configured, for error messages.
	name string
	log  *slog.Logger
}

// maxUserFile is the maximum size of an ACL file, in bytes.
const maxUserFile = 64 << 20

func (f *UserFile) read() (string, error) {
	info, err := os.Stat(f.path)
	if err == nil && info.Size() > maxUserFile {
		return "", errors.New("Error loading ACLs, the file '" + f.name + "' is too large")
	}
	var lines []string
	if err == nil {
		lines, err = textfile.Read(f.path)
	}
	if err != nil {
		return "", errors.New("Error loading ACLs, opening file '" + f.name + "': " + oserror.Reason(err))
	}
	return strings.Join(lines, "\n"), nil
}

// Load implements core.UserFile.
func (f *UserFile) Load(users *acl.List) error {
	text, err := f.read()
	if err != nil {
		return err
	}
	return users.Load(f.name, text)
}

// Save implements core.UserFile.
func (f *UserFile) Save(users *acl.List) error {
	err := replaceFile(f.path, []byte(users.Text()))
	if err != nil {
		f.log.Error("cannot save the ACL file", "file", f.path, "error", err)
	}
	return err
}
