package shared

import (
	"strconv"

	"github.com/ember-cluster/ember/core/topology"
)

// ACL LOAD makes one node's file the users of all nodes, so ACL SAVE must write the file of every
// node. It changes a cluster-wide setting, and each node writes its file when it sees that change,
// even if that is after a restart or when it joins.

// lastSave is that setting. Its value is the version on which the last ACL SAVE was based. It is
// not a shared value, so that earlier releases ignore it.
const lastSave = "acl-saved"

func announceSave(basis *topology.State) topology.Command {
	return topology.SetSetting{Name: lastSave, Value: strconv.FormatUint(basis.Version, 10)}
}

func (k *Keeper) sharesUsers() bool { return k.isShared(defaultUser) || k.isShared(otherUsers) }

// followSave writes the ACL file if there has been an ACL SAVE since the last call.
func (k *Keeper) followSave() {
	saved, _ := k.cluster.State().Setting(lastSave)
	if saved == k.saved || k.settings.IgnoreShared {
		return
	}
	k.saved = saved
	if saved == "" || !k.sharesUsers() {
		return
	}
	k.missedSave = k.context.Server.SaveUsers() != nil // the driver logs why
	if !k.missedSave {
		k.adoptAsOwn(k.current())
	}
}

// installLoaded gives the node the users of an ACL file that it has loaded. The configuration has
// only those that are shared.
func (k *Keeper) installLoaded(v values) {
	var unshared []topology.Setting
	for _, name := range []string{defaultUser, otherUsers} {
		if !k.isShared(name) {
			unshared = append(unshared, topology.Setting{Name: name, Value: v.get(name)})
		}
	}
	k.install(unshared)
	k.adoptAsOwn(v)
}

// adoptAsOwn makes the users that the ACL file has now the node's own.
func (k *Keeper) adoptAsOwn(v values) {
	for i, own := range k.own {
		if holdsUsers(own) {
			k.own[i].Value = v.get(own.Name)
		}
	}
}
