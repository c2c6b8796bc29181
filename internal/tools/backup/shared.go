package backup

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// The names that CLUSTER SHARED gives to the default user and to all other users.
const (
	sharedDefaultUser = "requirepass"
	sharedOtherUsers  = "users"
)

// sharedValues are the users and settings that the nodes of a cluster share.
type sharedValues struct {
	// Values holds each by its name. Users are lines of ACL LIST, whose patterns may be binary.
	Values map[string][]byte `json:"values"`
	// SHA256 is the checksum of Values. That of the manifest leaves them out, so that earlier
	// releases can still verify it.
	SHA256 string `json:"sha256"`
}

func (v *sharedValues) checksum() string {
	encoded, _ := json.Marshal(v.Values) // cannot fail for this type
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:])
}

func (v *sharedValues) names() []string { return slices.Sorted(maps.Keys(v.Values)) }

// addShared adds the shared values to the backup. If it cannot, it only warns, because the keys
// matter more, and the backup's user may lack the permissions.
func (b *clusterBackup) addShared() {
	var err error
	for _, address := range slices.Concat([]string{b.manifest.Files[0].Node}, b.nodes.Known) {
		if b.manifest.Shared, err = readShared(b.nodes, address); err == nil || !remote.IsOutage(err) {
			break
		}
	}
	switch {
	case err != nil && strings.Contains(err.Error(), "unknown subcommand"): // a release that shares nothing
	case err != nil:
		fmt.Fprintf(b.out, "Warning: the backup lacks any shared users and settings: %v\n", err)
	case b.manifest.Shared != nil:
		fmt.Fprintf(b.out, "%s: the shared %s\n", manifestName, strings.Join(b.manifest.Shared.names(), ", "))
	}
}

// readShared asks a node for the shared values. It returns nil if there are none.
func readShared(nodes *remote.Connections, address string) (*sharedValues, error) {
	names, err := nodes.Call(address, "CLUSTER", "SHARED")
	if err != nil || len(names.Array) == 0 {
		return nil, err
	}
	replies, err := nodes.Pipeline(address, []string{"CONFIG", "GET", "*"}, []string{"ACL", "LIST"})
	if err != nil {
		return nil, err
	}
	all := map[string][]byte{}
	for pair := range slices.Chunk(replies[0].Array, 2) {
		all[string(pair[0].Str)] = pair[len(pair)-1].Str
	}
	if string(all["ignore-shared-settings"]) == "yes" {
		return nil, fmt.Errorf("%s has ignore-shared-settings set", address)
	}
	all[sharedDefaultUser] = nil // the user's line has only hashes of the passwords
	for _, line := range replies[1].Array {
		name := sharedOtherUsers
		if strings.HasPrefix(string(line.Str), "user "+acl.DefaultName+" ") {
			name = sharedDefaultUser
		}
		all[name] = fmt.Appendf(all[name], "%s\n", line.Str)
	}
	shared := &sharedValues{Values: map[string][]byte{}}
	for _, name := range names.Array {
		shared.Values[string(name.Str)] = all[string(name.Str)]
	}
	shared.SHA256 = shared.checksum()
	return shared, nil
}

// commands returns the commands that replace a node's values with v. existing are the node's users.
// The change of self, the user that sends them, comes last, because it may take away the right to
// make the others.
func (v *sharedValues) commands(existing []string, self string) (commands [][]string) {
	users := map[string][]string{}
	if _, replacesUsers := v.Values[sharedOtherUsers]; replacesUsers {
		for _, name := range existing {
			users[name] = []string{"ACL", "DELUSER", name}
		}
		delete(users, acl.DefaultName)
	}
	for _, name := range v.names() {
		if name != sharedDefaultUser && name != sharedOtherUsers {
			commands = append(commands, []string{"CONFIG", "SET", name, string(v.Values[name])})
			continue
		}
		for line := range strings.Lines(string(v.Values[name])) {
			user, rules, _ := strings.Cut(strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "user "), " ")
			users[user] = append([]string{"ACL", "SETUSER", user, "reset"}, strings.Split(rules, " ")...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if name != self {
			commands = append(commands, users[name])
		}
	}
	if own, changes := users[self]; changes {
		commands = append(commands, own)
	}
	return commands
}

// restoreShared gives the cluster the backup's shared values if --shared asks for that, and
// otherwise says that it has not.
func (r *clusterRestore) restoreShared() error {
	if !r.Shared {
		mentionShared(r.out, r.backup)
		return nil
	}
	isSent := false
	sendOnce := func(m *remote.Member) error { // one primary passes them on to all nodes
		if isSent {
			return nil
		}
		err := r.sendShared(m)
		isSent = err == nil
		return err
	}
	if err := r.onPrimaries(sendOnce); err != nil {
		return fmt.Errorf("the keys are restored, but the shared users and settings may not be: %w", err)
	}
	fmt.Fprintf(r.out, "Restored the shared %s.\n", strings.Join(r.backup.Shared.names(), ", "))
	return nil
}

// mentionShared names the shared values of a backup, if it has any.
func mentionShared(out io.Writer, backup *manifest) {
	if backup.Shared != nil {
		fmt.Fprintf(out, "The backup also has the shared %s. --shared restores them.\n", strings.Join(backup.Shared.names(), ", "))
	}
}

// sendShared sends the shared values to a primary in one transaction, which raft commits as one
// change.
func (r *clusterRestore) sendShared(m *remote.Member) error {
	replies, err := r.nodes.Pipeline(m.Address, []string{"ACL", "WHOAMI"}, []string{"ACL", "USERS"})
	if err != nil {
		return err
	}
	var existing []string
	for _, name := range replies[1].Array {
		existing = append(existing, string(name.Str))
	}
	commands := r.backup.Shared.commands(existing, string(replies[0].Str))
	// Outside the transaction, so that nothing changes on a node that cannot share.
	if _, err := r.nodes.Call(m.Address, append([]string{"CLUSTER", "SHARED", "ADD"}, r.backup.Shared.names()...)...); err != nil {
		return err
	}
	replies, err = r.nodes.Pipeline(m.Address, slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)
	if err != nil {
		return err
	}
	for _, reply := range replies[len(replies)-1].Array {
		if reply.IsError() {
			return respclient.ErrorReply(reply.Str)
		}
	}
	return nil
}
