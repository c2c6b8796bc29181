package core

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file connects Node to packages save (SAVE, SHUTDOWN) and export (SYNC).

// saveHost adapts Node to save.Host.
type saveHost struct{ commandHost }

// RefusalChanged implements save.Host.
func (h saveHost) RefusalChanged() { h.updateGates() }

// Save implements command.Server.
func (n commandHost) Save() error { return n.saves.Save() }

// Saved implements command.Server.
func (n commandHost) Saved(ctx *command.Context) { n.saves.Saved(ctx) }

// Stop implements command.Server. It refuses while the data log has failed or is outdated.
func (n commandHost) Stop(options command.StopOptions) error { return n.saves.Stop(options) }

// SavesAtEnd reports whether the keys must be saved before the node stops. If so, the driver stops
// it with an End event.
func (n *Node) SavesAtEnd() bool { return n.saves.NeededBeforeStop(&step.StopOptions{}) }

// Export implements command.Server.
func (n commandHost) Export(ctx *command.Context) {
	switch {
	case ctx.Session.Sync.Slots != "":
		wanted, err := slotExport(n).announce(ctx)
		if err != nil {
			ctx.Reply.Error(err.Error())
			return
		}
		n.exports.Begin(ctx, wanted, nil)
	case !n.store.Dumps.Possible():
		ctx.Reply.Error(command.ErrLoading.Error())
		return
	default:
		staged, origin := n.store.Dumps.Describe()
		// The origin has the cluster ID, with which a host can pose as a member.
		if user := ctx.Session.User; user != nil && !mayMeet(user) {
			origin = nil
		}
		if origin == nil { // no label says which keys are staged
			staged = staged.Union(n.migration.Staged())
		}
		n.exports.Begin(ctx, slots.All().Subtract(staged), origin)
	}
	n.updateObserved()
}

// continueExports advances all exports.
func (n *Node) continueExports() {
	n.exports.Continue()
	n.store.SetSnapshotBehind(n.exports.Behind)
	if n.exports.Len() == 0 {
		n.updateObserved()
	}
}
