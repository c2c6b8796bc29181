package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// This file keeps a restore from serving keys that had a password to clients that have none.

// isOpenDefault reports whether a line of ACL LIST gives keys to clients that do not log in.
func isOpenDefault(line string) bool {
	rules, isDefault := strings.CutPrefix(line, "user "+acl.DefaultName+" ")
	words := strings.Fields(rules)
	hasKeys := slices.ContainsFunc(words, func(rule string) bool { return rule[0] == '~' || rule[0] == '%' })
	hasCommands := slices.ContainsFunc(words, func(rule string) bool { return rule[0] == '+' })
	return isDefault && slices.Contains(words, "on") && slices.Contains(words, "nopass") && hasKeys && hasCommands
}

// needsLogin reports whether a node gives keys only to clients that log in. It assumes so of a node
// that does not show its users to this one.
func needsLogin(nodes *remote.Connections, address string) (bool, error) {
	users, err := nodes.Call(address, "ACL", "LIST")
	if err != nil {
		return remote.ErrorCode(err) == "NOPERM", err
	}
	return !slices.ContainsFunc(users.Array, func(line resp.Value) bool { return isOpenDefault(string(line.Str)) }), nil
}

// hasProtectedMode reports whether a node says that it refuses other hosts while it has no password.
func hasProtectedMode(nodes *remote.Connections, address string) bool {
	reply, err := nodes.Call(address, "CONFIG", "GET", "protected-mode")
	return err == nil && len(reply.Array) == 2 && string(reply.Array[1].Str) == "yes"
}

// addPassword records whether the cluster has a password. The keys matter more, so an error only
// makes it ask the next node.
func (b *clusterBackup) addPassword() {
	b.manifest.Password = slices.ContainsFunc(b.manifest.Files, func(f backupFile) bool {
		needed, _ := needsLogin(b.nodes, f.Node)
		return needed
	})
}

// sharesPassword reports whether the shared values give the cluster a password.
func (m *manifest) sharesPassword() bool {
	if m.Shared == nil {
		return false
	}
	line, isShared := m.Shared.Values[sharedDefaultUser]
	return isShared && !isOpenDefault(string(line))
}

// checkPassword refuses to put keys that had a password where other hosts can read them without one.
// --shared does not prevent that, because it comes after the keys, and not at all if the restore
// fails. Even under protected mode, a restore does not drop a shared password unasked.
func (r *clusterRestore) checkPassword() error {
	hadPassword := r.backup.Password || r.backup.sharesPassword()
	if r.Open || !hadPassword {
		return nil
	}
	for _, address := range r.nodes.Known {
		needed, err := needsLogin(r.nodes, address)
		switch {
		case needed, err != nil: // a node that is down serves nobody
		case !hasProtectedMode(r.nodes, address):
			return fmt.Errorf("the backup's cluster had a password, but any host can read %s without one. Nothing was changed. "+
				"Give the cluster a password first, or add --without-password", address)
		case r.backup.sharesPassword() && !r.Shared:
			return fmt.Errorf("the backup's cluster had a password, but %s has none. Nothing was changed. Give the cluster a password, "+
				"add --shared to restore the backup's after the keys, or add --without-password", address)
		}
	}
	return nil
}
