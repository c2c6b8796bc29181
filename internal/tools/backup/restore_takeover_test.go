package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/survey"
	"github.com/ember-cluster/ember/internal/tools/survey/surveytest"
)

// addSpare adds an empty voter. address is its field in CLUSTER NODES.
func addSpare(c surveytest.Cluster, id, address string) {
	at, _, _ := strings.Cut(address, "@")
	c[at] = &survey.Answer{Address: at, Info: "run_id:" + id + "\r\ncluster_voter:1\r\ncluster_voters:3\r\n"}
	c["b:1"].Nodes += id + " " + address + " master - 0 0 3 connected\n"
}

// describeTakeovers plans the restore of the slots of a:1 and its replica c:1.
func describeTakeovers(t *testing.T, c surveytest.Cluster, lost lostNodes) (text string) {
	cluster, err := survey.Take([]string{"b:1"}, c.Ask)
	if err != nil {
		t.Fatal(err)
	}
	wanted, _ := slots.ParseSet("0-199")
	plan, err := planTakeovers(cluster, wanted, lost)
	if isRefusal(err) {
		return "refuses: " + err.Error()
	} else if err != nil {
		return "waits: " + err.Error()
	}
	for _, one := range plan {
		text += fmt.Sprint(one.slots, " to ", one.heir, " with ", one.replicas)
	}
	return "plans: " + text + "."
}

func TestPlanTakeovers(t *testing.T) {
	both := lostNodes{"aa", "cc"}
	replace := func(c surveytest.Cluster) {
		c.Fail("a", "c")
		addSpare(c, "xx", "a:1@2")
		addSpare(c, "yy", "c:1@2")
	}
	elsewhere := func(c surveytest.Cluster) {
		c.Fail("a", "c")
		addSpare(c, "xx", "x:1@2")
	}
	rewrite := func(c surveytest.Cluster, pairs ...string) {
		c["b:1"].Nodes = strings.NewReplacer(pairs...).Replace(c["b:1"].Nodes)
	}
	for name, test := range map[string]struct {
		change func(surveytest.Cluster)
		lost   lostNodes
		want   string
	}{
		"healthy":         {func(surveytest.Cluster) {}, both, "plans: ."},
		"replica answers": {func(c surveytest.Cluster) { c.Fail("a") }, both, "refuses: c:1 is a running member"},
		"only down":       {elsewhere, nil, "refuses: the shard of a:1 does not answer, but may still have its keys"},
		"one is named":    {elsewhere, lostNodes{"aa"}, "or add --lost cc"},
		"both are named":  {elsewhere, both, "plans: 0-99 to [x:1] with []."},
		"replaced":        {func(c surveytest.Cluster) { replace(c); addSpare(c, "ww", "0:1@2") }, nil, "plans: 0-99 to [a:1] with []."},
		"no self-repair": {func(c surveytest.Cluster) {
			replace(c)
			addSpare(c, "ww", "0:1@2")
			c.Set("b", "cluster_placement_replicas:manual")
		}, nil, "plans: 0-99 to [a:1] with [c:1]."},
		"same hostname": {func(c surveytest.Cluster) {
			c.Fail("a", "c")
			addSpare(c, "xx", "x:1@2,pod")
			rewrite(c, "a:1@2", "a:1@2,pod")
		}, lostNodes{"cc"}, "plans: 0-99 to [x:1] with []."},
		"one hostname for all": {func(c surveytest.Cluster) { elsewhere(c); rewrite(c, "@2", "@2,all") }, nil, "add --lost aa,cc"},
		"other hostname": {func(c surveytest.Cluster) { replace(c); rewrite(c, "aa a:1@2", "aa a:1@2,pod") }, nil,
			"waits: the new node at a:1"},
		"not flagged": {func(c surveytest.Cluster) { replace(c); rewrite(c, "fail,", "") }, nil, "waits: the cluster has not flagged"},
		"spare has keys": {func(c surveytest.Cluster) { elsewhere(c); c.Set("x", "db0:keys=1,expires=0") }, both,
			"refuses: there is no empty"},
		"an earlier restore has used the new nodes": {func(c surveytest.Cluster) {
			replace(c)
			rewrite(c, " 0-99", " 99", "xx a:1@2 master - 0 0 3 connected", "xx a:1@2 master - 0 0 3 connected 0-98",
				"yy c:1@2 master -", "yy c:1@2 slave xx")
		}, nil, "plans: 99 to [a:1 c:1] with []."},
		"no majority": {func(c surveytest.Cluster) { elsewhere(c); c.Set("x", "cluster_voter:0") }, both, "refuses: only 1 of 3"},
		"no majority to join": {func(c surveytest.Cluster) {
			c.Fail("a", "c")
			c["a:1"], c["c:1"] = &survey.Answer{Info: "run_id:xx"}, &survey.Answer{Info: "run_id:yy"}
		}, nil, "refuses: only 1 of 3"},
		"unassigned": {func(c surveytest.Cluster) { replace(c); rewrite(c, " 0-99", "") }, nil, "plans: 0-99 to [a:1] with []."},
		"unassigned, but the last owner is only down": {func(c surveytest.Cluster) { elsewhere(c); rewrite(c, " 0-99", "") }, nil,
			"refuses: the shard"},
	} {
		c := surveytest.New()
		test.change(c)
		if got := describeTakeovers(t, c, test.lost); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
