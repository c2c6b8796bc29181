package shared

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// The names of the values that hold users.
const (
	defaultUser = "requirepass"
	otherUsers  = "users"
)

func holdsUsers(set topology.Setting) bool { return set.Name == defaultUser || set.Name == otherUsers }

// values are users and settings: those of the node, or a copy.
type values struct {
	settings *settings.Settings
	users    *acl.List
}

// clone copies the values by way of their text, as another node gets them. It fails if that text
// does not recreate a user.
func (v values) clone() (values, error) {
	copied := *v.settings
	users := command.NewUsers("")
	users.EveryChannel = v.users.EveryChannel
	for _, user := range v.users.Users() {
		if err := replaceUser(users, user.Name(), rulesOf(user)); err != nil {
			return values{}, command.Error("ERR The rules of the user '" + user.Name() + "' cannot be copied to other nodes")
		}
	}
	return values{&copied, users}, nil
}

// get returns a value as text. That of otherUsers has a line with the name and rules of each.
func (v values) get(name string) string {
	switch name {
	case defaultUser:
		return rulesOf(v.users.Default())
	case otherUsers:
		var text strings.Builder
		for _, user := range v.users.Users() {
			if user != v.users.Default() {
				text.WriteString(user.Name() + " " + rulesOf(user) + "\n")
			}
		}
		return text.String()
	}
	all := v.settings.Parameters()
	if at := slices.IndexFunc(all, func(p settings.Parameter) bool { return p.Name == name }); at >= 0 {
		return all[at].Value
	}
	return ""
}

// set is the inverse of get. It fails only for a value that another release has written.
func (v values) set(name, text string) error {
	switch {
	case name == defaultUser:
		return replaceUser(v.users, acl.DefaultName, text)
	case name == otherUsers:
		return v.setOtherUsers(text)
	case isSharedSetting(name):
		return v.settings.Set(name, text)
	}
	return errors.New("this release cannot share the setting")
}

func isSharedSetting(name string) bool {
	d, _ := settings.Lookup(name)
	return d.Shared
}

// setOtherUsers keeps the identity of each user that remains, so its clients stay logged in.
func (v values) setOtherUsers(text string) (err error) {
	listed := map[string]bool{}
	for line := range strings.Lines(text) {
		name, rules, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		listed[name] = true
		err = errors.Join(err, replaceUser(v.users, name, rules))
	}
	for _, user := range slices.Clone(v.users.Users()) {
		if !listed[user.Name()] {
			v.users.Delete(user.Name()) // which never deletes the default user
		}
	}
	return err
}

func rulesOf(user *acl.User) string {
	return strings.TrimPrefix(user.Describe(), "user "+user.Name()+" ")
}

// replaceUser gives a user exactly these rules. If they are invalid, it takes all rights from the
// user, because the previous rules may allow what the new ones forbid.
func replaceUser(users *acl.List, name, rules string) error {
	if _, err := users.Set(name, strings.Split("reset "+rules, " ")); err != nil {
		_, _ = users.Set(name, []string{"reset"}) // if the name is invalid, there is no such user
		return fmt.Errorf("the user %q is disabled, because this release does not know one of its rules", name)
	}
	return nil
}
