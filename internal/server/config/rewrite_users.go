package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// withoutOutsideUsers removes from current the users that are declared outside the configuration
// file, because a node does not start if a user is declared twice. It fails if one of them has been
// changed or deleted, which the file cannot express. lines are those of the file.
func (c *Config) withoutOutsideUsers(current []settings.Parameter, lines []string) ([]settings.Parameter, error) {
	outside, err := c.outsideUsers(lines)
	if err != nil || len(outside.users) == 0 {
		return current, err
	}
	values := c.values(current)
	for _, name := range []string{"requirepass", "acl-pubsub-default"} { // they affect what rules mean
		if err := outside.apply(name, []string{values[name]}); err != nil {
			return nil, err
		}
	}
	declared, _, err := outside.buildUsers()
	if err != nil {
		return nil, err
	}
	current = slices.Clone(current)
	for _, user := range outside.users {
		at := slices.IndexFunc(current, func(p settings.Parameter) bool {
			return p.Name == "user" && strings.HasPrefix(p.Value, user.name+" ")
		})
		running := ""
		switch {
		case at >= 0:
			running = "user " + current[at].Value
			current = slices.Delete(current, at, at+1)
		case user.name == acl.DefaultName: // current omits it if requirepass describes it
			running = command.NewUsers(values["requirepass"]).Default().Describe()
		}
		if running != declared.Find(user.name).Describe() {
			return nil, errOutsideUser(user)
		}
	}
	return current, nil
}

// outsideUsers returns a configuration with the users of the included files and of the command
// line. It reads the files again, because the next start will.
func (c *Config) outsideUsers(lines []string) (*Config, error) {
	outside := newConfig()
	for _, line := range lines {
		if directiveOf(line) != "include" {
			continue
		}
		if err := outside.applyLine(strings.TrimSpace(line), 0); err != nil {
			return nil, err
		}
	}
	outside.AccessFile = "" // only the directives matter
	for _, user := range c.users {
		if user.position == onCommandLine {
			outside.users = append(outside.users, user)
		}
	}
	return outside, nil
}

func errOutsideUser(user userDirective) error {
	place := "at " + strings.TrimSuffix(user.position, ": ")
	if user.position == onCommandLine {
		place = "on the command line"
	}
	return fmt.Errorf("user %s has changed, but is declared %s. Change it there, or move it to the main file", user.name, place)
}
