//go:build external

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// These tests follow the section "In Kubernetes" of docs/store/recovery.md.

const runTool = deployDir + "helm/run-tool.sh"

// destroy makes pods and their volumes vanish at once, and has Kubernetes replace them.
func (r *helmRelease) destroy(ordinals ...int) {
	r.t.Helper()
	var pods, claims string
	for _, i := range ordinals {
		r.pod(i).crash()
		pods, claims = pods+" "+podName(i), claims+" data-"+podName(i)
	}
	r.run("kubectl delete pvc --wait=false %s; kubectl delete pod --force %s", claims, pods)
}

func (r *helmRelease) stop() {
	r.t.Helper()
	r.run(helmUpgrade+"; kubectl wait --for=delete pod --selector=app.kubernetes.io/name=ember --timeout=1m", "stopped=true")
}

// address returns the name and port of a pod. The manual relies on the search domains of real pods.
func (r *helmRelease) address(ordinal int) string {
	return fmt.Sprintf("%s.ember-nodes.%s.svc.cluster.local:%d", podName(ordinal), r.namespace, podPort)
}

// A cluster keeps its keys when it loses a volume, a machine, and a zone for good. Meanwhile, pods
// can restart in the other zones.
func testLostZone(r *helmRelease) {
	r.install("shards=3")
	r.awaitHealthy(3)
	if status := string(output(r.t, r.pod(0).command("status"))); !strings.HasPrefix(status, "The cluster is healthy") {
		r.t.Fatal(status)
	}
	keys := r.fill()
	keys.keepWriting()
	r.run("kubectl delete pvc --wait=false data-ember-1; kubectl delete pod ember-1")
	r.awaitHealthy(3)
	r.done("a volume is replaced")

	var lost []int
	zone := r.pod(0).Metadata.Labels[zoneLabel]
	for i := range 6 {
		if r.pod(i).Metadata.Labels[zoneLabel] == zone {
			lost = append(lost, i)
		}
	}
	// The node controller adds the taint when a kubelet is silent.
	const taint = "kubectl taint node %s node.kubernetes.io/unreachable:NoSchedule"
	first, second := r.namespace+"-"+zone, r.namespace+"-second"
	cutSecond := r.m.add(second, zone, r.namespace)
	r.t.Cleanup(cutSecond)
	id := r.call(0, "CLUSTER", "MYID")
	r.cutPower[zone]()
	r.run(taint, first)
	for _, i := range lost {
		r.run("kubectl delete pod %s --force", podName(i))
	}
	r.awaitHealthy(3)
	if machine := r.pod(0).Spec.NodeName; machine != second || r.call(0, "CLUSTER", "MYID") != id {
		r.t.Fatalf("ember-0 runs on %s, and should be node %s on %s", machine, id, second)
	}
	r.done("the pods of a lost machine run on another, with their volumes")

	cutSecond()
	r.run(taint, second)
	r.destroy(lost...)
	r.awaitHealthy(3)
	keys.verify()
	r.done("the pods of a lost zone run in the others")
}

// The only copy of a shard gets a larger volume, and is later repaired up to a damaged record.
func testFullAndDamagedVolume(r *helmRelease) {
	r.install("shards=1,replicas=0,storage.size=16Mi")
	r.awaitHealthy(1)
	keys, pod := r.fill(), r.pod(0)
	written, value := 0, strings.Repeat("v", 750_000)
	write := func() (err error) {
		if _, err = r.tryCall(0, "SET", fmt.Sprint("large", written), value); err == nil {
			written++
		}
		return err
	}
	awaitSlowly(r.t, "the volume is full", func() bool { return strings.HasPrefix(fmt.Sprint(write()), "MISCONF") })
	r.run(`kubectl patch pvc data-ember-0 --patch '{"spec": {"resources": {"requests": {"storage": "64Mi"}}}}'`)
	awaitSlowly(r.t, "the node has more than the old volume holds", func() bool { return write() == nil && written*len(value) > 16<<20 })
	r.run("kubectl delete statefulset ember --cascade=orphan")
	r.run(helmUpgrade, "storage.size=64Mi")
	if r.awaitHealthy(1); r.pod(0) != pod {
		r.t.Fatal("the pod has been replaced")
	}
	r.done("the volume is larger")

	const last = "the value that is damaged"
	r.call(0, "CONFIG", "SET", "auto-aof-rewrite-percentage", 0)
	r.call(0, "SET", "last", last)
	r.m.hold(r.namespace, podName(0), true)
	r.run("kubectl delete pod ember-0")
	damaged := damageValue(r.t, pod.sandbox.Load().volume, last)
	r.m.hold(r.namespace, podName(0), false)
	awaitSlowly(r.t, "the node refuses to start", func() bool { return r.pod(0) != pod && strings.Contains(r.pod(0).log(), damaged) })
	r.stop()
	const repair = runTool + " ember data-ember-0 recover --damaged /data"
	r.expectRefusal("add --yes", repair)
	r.run(repair + " --yes")
	r.run(helmUpgrade, "stopped=false")
	r.awaitHealthy(1)
	keys.verify()
	if got, want := r.call(0, "DBSIZE"), fmt.Sprint(len(keys.written)+written); got != want {
		r.t.Errorf("the node has %s keys, but %s were written before the damaged one", got, want)
	}
	r.done("the volume is repaired")
}

// damageValue damages a value in the data log of a directory, and returns the name of the file.
func damageValue(t *testing.T, dir, value string) string {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "data-*.wal")) // the pattern is valid
	for _, path := range slices.Backward(paths) {
		content, err := os.ReadFile(path)
		if at := bytes.Index(content, []byte(value)); err == nil && at >= 0 {
			if err := servertest.Damage(path, int64(at)); err != nil {
				t.Fatal(err)
			}
			return filepath.Base(path)
		}
	}
	t.Fatalf("%q is in none of %q", value, paths)
	return ""
}

// A backup brings back one lost shard, keys that were deleted by mistake, and the whole cluster.
func testLostShardAndCluster(r *helmRelease) {
	r.createClaim("backups")
	// On a busy machine the pods stop seconds apart, and the last of a shard waits for its replica.
	r.install("shards=3,backup.claim=backups,stopWaitSeconds=10,settings.cluster-require-full-coverage=false")
	r.awaitHealthy(3)
	keys := r.fill()
	backup, _ := r.backUp("now")

	lost := r.shardOf(5)
	survivor := slices.IndexFunc([]int{0, 1}, func(i int) bool { return !slices.Contains(lost, i) })
	r.destroy(lost...)
	r.run(helmUpgrade, "backup.suspend=true")
	var advice []string
	awaitSlowly(r.t, "the alert's metric and embernode status report the lost shard, and its pods have joined", func() bool {
		metrics, _ := r.pod(survivor).fetch(r.t.Context(), podHTTPPort, "/metrics")
		if !strings.Contains(metrics, "\nember_cluster_failed_slots 546") || !strings.Contains(metrics, "\nember_cluster_nodes 8\n") {
			return false
		}
		status, _ := r.pod(survivor).command("status").Output()
		advice = regexp.MustCompile(`embernode (restore-cluster --slots ".*") BACKUP`).FindStringSubmatch(string(status))
		return advice != nil
	})
	r.run("%s ember backups %s %s %s", runTool, advice[1], backup, r.address(survivor))
	r.awaitHealthy(3)
	keys.verify()
	r.done("a shard is restored")

	r.stop()
	r.run("kubectl delete pvc --selector=app.kubernetes.io/name=ember,app.kubernetes.io/instance=ember")
	r.run(helmUpgrade, "stopped=false")
	r.awaitHealthy(3)
	restore := fmt.Sprintf("%s ember backups restore-cluster %s %s %s", runTool, backup, r.address(0), r.address(1))
	r.run("%s", restore)
	keys.verify()
	r.done("the cluster is restored")

	client := r.connect()
	defer client.Close()
	if deleted := client.Del(r.t.Context(), fmt.Sprint("key", keys.written[0])); deleted.Val() != 1 {
		r.t.Fatal(deleted)
	}
	r.expectRefusal("--flush", "%s", restore)
	r.run("%s --flush", restore)
	keys.verify()
	r.done("a deleted key is restored")
}

// A cluster that has lost three of its five voters, one of each shard, recovers with all its keys.
func testLostMajority(r *helmRelease) {
	r.install("shards=3")
	r.awaitHealthy(3)
	keys := r.fill()
	var lost, survivors []int
	for i := range 6 {
		if slices.Contains(lost, i) || slices.Contains(survivors, i) {
			continue
		}
		pair := r.shardOf(i)
		if !strings.Contains(r.call(pair[0], "INFO", "cluster"), "cluster_voter:1") {
			slices.Reverse(pair)
		}
		lost, survivors = append(lost, pair[0]), append(survivors, pair[1])
	}
	var lostIDs []string
	for _, i := range lost {
		lostIDs = append(lostIDs, r.call(i, "CLUSTER", "MYID"))
	}
	r.destroy(lost...)

	var exports []byte
	for _, i := range survivors {
		exports = append(exports, output(r.t, r.pod(i).command("recover", "--export", "/data"))...)
	}
	file := filepath.Join(r.t.TempDir(), "survivors")
	if err := os.WriteFile(file, exports, 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.stop()
	command := fmt.Sprintf("%s --file %s ember data-%s recover --survivors /input/file /data", runTool, file, podName(survivors[0]))
	r.expectRefusal("nothing was changed", "%s", command)
	r.run("%s --yes", command)
	r.run(helmUpgrade, "stopped=false")
	for _, id := range lostIDs {
		awaitSlowly(r.t, "a lost node is forgotten", func() bool {
			nodes, err := r.tryCall(survivors[0], "CLUSTER", "NODES")
			if regexp.MustCompile(id + ` \S+ \S*fail `).MatchString(nodes) {
				r.tryCall(survivors[0], "CLUSTER", "FORGET", id) // self-repair may be faster
			}
			return err == nil && !strings.Contains(nodes, id)
		})
	}
	r.awaitHealthy(3)
	keys.verify()
	r.done("the cluster has recovered")
}
