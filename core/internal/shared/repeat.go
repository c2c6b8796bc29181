package shared

import (
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
)

// Tools for Redis Cluster send the same ACL SETUSER to every node. Only the first may take effect,
// because a second would fail to remove a password, or add a selector again.

// rulesByName returns the rules of all users.
func rulesByName(users *acl.List) map[string]string {
	all := map[string]string{}
	for _, user := range users.Users() {
		all[user.Name()] = rulesOf(user)
	}
	return all
}

// recordFormerRules updates formerRules after the users have changed. before has their earlier rules.
func (k *Keeper) recordFormerRules(before map[string]string) {
	former := map[string]string{}
	for _, user := range k.context.Users.Users() {
		name := user.Name()
		if before[name] != rulesOf(user) {
			former[name] = before[name]
		} else if rules, known := k.formerRules[name]; known {
			former[name] = rules
		}
	}
	k.formerRules = former
}

// isRepeat reports whether a call is an ACL SETUSER that turns its user's former rules into those
// that the user has in users.
func (k *Keeper) isRepeat(r *request, c *call, users *acl.List) bool {
	if c.spec.Name != "acl|setuser" || !k.inClusterMode() {
		return false
	}
	name := string(c.args[2])
	rules, known := k.formerRules[name]
	if !known || users.Find(name) == nil {
		return false
	}
	trial := command.NewUsers("")
	trial.EveryChannel = users.EveryChannel
	if rules != "" && replaceUser(trial, name, rules) != nil {
		return false
	}
	_, err := r.run(c.spec, c.args, values{k.settings, trial}, copyServer{k.context.Server, k.access, trial})
	return err == nil && rulesOf(trial.Find(name)) == rulesOf(users.Find(name))
}
