package clients

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestTheManualsUserCanUseAClusterClient(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/store/security.md")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`acl setuser app .*`).FindString(string(page))
	nodes := nodetest.StartSteadyCluster(t, 3)
	for _, node := range nodes {
		admin := servertest.Dial(t, node.Address())
		admin.Expect("OK", strings.Fields(strings.ReplaceAll(line, "'", ""))...)
		for _, needed := range []string{
			"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "ASKING", "READONLY", "PING", "INFO", "COMMAND",
		} {
			admin.Expect("OK", strings.Fields("ACL DRYRUN app "+needed)...)
		}
	}
	db, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{nodes[0].Address()}, Username: "app", Password: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, key := range []string{"app:{a}", "app:{b}", "app:{c}"} {
		if err := db.Do(t.Context(), db.B().Incr().Key(key).Build()).Error(); err != nil {
			t.Errorf("%s: %v", key, err)
		}
	}
}
