package shared

// A transaction's later commands must see its changes, as in Redis, but raft has not committed them
// yet. So the node uses them until the transaction ends, returns to the committed values before any
// other client runs a command, and proposes them all as one request.

// draft holds the changes of the running transaction.
type draft struct {
	request
	// version is that of the configuration whose users have authorized the transaction.
	version uint64
	// password is the requirepass that the node showed before.
	password string
}

// addToDraft applies the result of a request until the transaction ends, and adds its call to the
// draft.
func (k *Keeper) addToDraft(r *request) {
	if k.draft == nil {
		k.draft = &draft{request: request{client: r.client, inTransaction: true}, version: k.version, password: k.settings.RequirePass}
	}
	k.draft.calls = append(k.draft.calls, r.calls...)
	changes := r.changes()
	k.saveOwn(changes)
	k.install(changes)
	if r.has((*call).setsPassword) {
		k.access.ShowPassword(r.result.settings.RequirePass)
	}
}

// EndTransaction proposes the changes that the transaction has made, unless it goes on after a
// suspended script.
func (k *Keeper) EndTransaction() {
	if k.draft != nil {
		k.Apply()
	}
}

// closeDraft ends the draft, if there is one. It is proposed once Apply has restored the committed
// values.
func (k *Keeper) closeDraft() {
	d := k.draft
	if d == nil {
		return
	}
	k.draft = nil
	k.access.ShowPassword(d.password)
	k.waiting = append(k.waiting, func() {
		if d.version == k.version {
			k.recompute(&d.request)
		} else { // the configuration has changed during a script
			k.retry(&d.request)
		}
	})
}
