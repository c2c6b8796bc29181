package replicated_test

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/member/replicated"
)

func TestGatewayRaisesTheReplicasAndBacksUp(t *testing.T) {
	t.Parallel()
	primary := start(t, options{}, nil)
	const transfers = 3
	for i := range transfers { // the slot's export takes several messages
		expectResult(t, primary, transfer{ID: fmt.Sprintf("%0100000d", i), To: ann, Amount: 1}, fmt.Sprint(i+1))
	}
	start(t, options{}, primary)
	gateway := start(t, options{Gateway: true}, primary)
	expectRefusal(t, gateway.SetReplicas(limited(t), 2), "would need 3 members, and only 2")
	start(t, options{}, primary)
	must(t, gateway.SetReplicas(limited(t), 2))
	for view := range gateway.Watch(limited(t)) {
		if len(view.Shards()[0].InSync) == 3 {
			break
		}
	}
	if view := gateway.View(); view.Replicas() != 2 || !view.Durable() || len(view.Shards()[0].InSync) != 3 {
		t.Errorf("the cluster has %d replicas and the shards %v; durable: %t", view.Replicas(), view.Shards(), view.Durable())
	}

	backup, dir := t.TempDir(), t.TempDir()
	must(t, gateway.Backup(limited(t), backup))
	must(t, replicated.CheckBackup[ledger](limited(t), backup, nil))
	must(t, replicated.Restore(limited(t), dir, backup))
	expectBalance(t, start(t, options{Dir: dir}, nil), ann, transfers)
}
