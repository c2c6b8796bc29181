//go:build external

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/testcert"
)

// The Helm chart runs under a real control plane, through the procedures of
// docs/store/deployment.md and docs/store/recovery.md. The releases run side by side, because they
// mostly wait.
func TestDeployKubernetes(t *testing.T) {
	t.Parallel()
	m := startMachines(t)
	for name, test := range map[string]func(*helmRelease){
		"Values": testValues, "Resize": testResize, "Update": testUpdate, "Secured": testSecured,
		"Zone": testLostZone, "Restore": testLostShardAndCluster, "Majority": testLostMajority, "Standalone": testStandalone,
		"Crash": testCrashOfAllPods, "Volume": testFullAndDamagedVolume,
	} {
		t.Run(name, func(t *testing.T) { test(newRelease(t, m)) })
	}
}

// The API server accepts the objects with other values, and the chart refuses wrong ones.
func testValues(r *helmRelease) {
	const template = "helm template ember " + chartDir + " --set image=ember,"
	const validate = " | kubectl create --dry-run=server --validate=strict --filename=- --output=yaml"
	objects := r.run(template + "shards=2,replicas=2,spares=1,antiAffinity=required,existingSecret=mine,storage.className=fast" +
		",tls.secret=tls,tls.plainPort=true,tls.authClients=false,backup.claim=b,enabled=true,networkPolicy.enabled=true" +
		",podSecurityContext.runAsUser=1000,podSecurityContext.fsGroup=,containerSecurityContext.readOnlyRootFilesystem=false" +
		",commonLabels.team=a,podLabels.team=b,priorityClassName=high" +
		` --set-json 'settings={"maxmemory":1000000000,"appendonly":false,"save":"60 1","masterauth":"a$$b$c"}'` +
		` --set-json 'tolerations=[{"operator":"Exists"}],imagePullSecrets=[{"name":"a"}]'` + validate)
	for _, want := range []string{
		"replicas: 7", "name: mine", "requiredDuringScheduling", "storageClassName: fast", "--tls-auth-clients=no",
		"--cluster-shards=2", "--maxmemory=1000000000", "--appendonly=no", "--save=60 1", "kind: NetworkPolicy",
		"runAsUser: 1000", "runAsNonRoot: true", "readOnlyRootFilesystem: false", "team: a", "team: b", "priorityClassName: high",
		"--masterauth=a$$$$b$c", // which the kubelet turns back into a$$b$c
	} {
		if !strings.Contains(objects, want) {
			r.t.Errorf("no %q in:\n%s", want, objects)
		}
	}
	for _, unwanted := range []string{"kind: Secret\n", "kind: Pod\n", "--port=0", "fsGroup:"} {
		if strings.Contains(objects, unwanted) {
			r.t.Errorf("%q in:\n%s", unwanted, objects)
		}
	}
	// An upgrade with --reuse-values lacks the values that the previous chart lacked.
	r.run(template + "tls=null,backup=null,aclSecret=null,drained=null,removePod=null,stopWaitSeconds=null,enabled=null,podLabels=null" +
		",commonLabels=null,podSecurityContext=null,containerSecurityContext=null,serviceMonitor=null,networkPolicy=null" + validate)
	// The API server lacks this kind.
	r.run(template + "serviceMonitor.enabled=true,serviceMonitor.labels.release=p -s templates/service-monitor.yaml | grep 'release: p'")
	for wrong, why := range map[string]string{
		"image=": "set image", "shards=0": "minimum", "shard=4": "not allowed", "failureDomain=rack": "one of",
		"enabled=false": "condition of a dependency",
	} {
		r.expectRefusal(why, template+"%s", wrong)
	}
}

// A cluster grows and shrinks under load, and neither an upgrade nor a rollback removes its pods by
// accident.
func testResize(r *helmRelease) {
	r.install("shards=2,settings.cluster-replacement-delay=5000")
	r.awaitHealthy(2)
	keys, first := r.fill(), r.pod(3)
	keys.keepWriting()
	r.run(helmUpgrade, "shards=3")
	r.awaitHealthy(3)
	r.done("a shard is added")

	last := r.pod(5)
	r.expectRefusal("refuse-rollback-to-fewer-pods", "helm rollback ember 1")
	r.run("helm rollback ember 2")
	r.expectRefusal("embernode drain ember-4 ember-5", helmUpgrade, "'shards=2,drained={ember-5}'")
	r.expectRefusal("set removePod=ember-5", helmUpgrade, "shards=2,removePod=ember-4")
	if first.wanted.Err() != nil || last.wanted.Err() != nil {
		r.t.Fatal("pods were stopped")
	}
	r.done("fewer pods are refused")

	if text, err := r.pod(0).command("drain", "ember-4", "ember-5").CombinedOutput(); err != nil {
		r.t.Fatalf("embernode drain: %v\n%s", err, text)
	}
	r.run(helmUpgrade+" --dry-run=server", "shards=2,removePod=ember-5")
	r.run(helmUpgrade, "'shards=2,drained={ember-4,ember-5}'")
	r.run("kubectl wait --for=delete pod/ember-4 pod/ember-5")
	r.awaitHealthy(2)
	r.expectRefusal("ember-4 is listed in drained", helmUpgrade, "shards=3")
	r.run(helmUpgrade+" --set-json 'drained=[]' --dry-run=server", "shards=3")
	keys.verify()
	r.done("a shard is removed")
}

// Neither an eviction nor a rolling update stops a primary while its replica is down.
func testUpdate(r *helmRelease) {
	const last = 3 // an update begins with this pod
	r.install("shards=2")
	r.awaitHealthy(2)
	primary, replica := r.pod(last), r.shardOf(last)[0]
	if err := primary.get(r.t.Context(), &primary.container.LivenessProbe); err != nil {
		r.t.Error(err)
	}
	keys := r.fill()
	keys.keepWriting()
	r.m.hold(r.namespace, podName(replica), true)
	r.run("kubectl delete pod %s", podName(replica))
	eviction := `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "ember-3"}}`
	r.expectRefusal("disruption budget", "echo '%s' | kubectl create --filename=- --raw %s/eviction",
		eviction, primary.Metadata.path("pods", "ember-3"))

	r.run("kubectl rollout restart statefulset/ember")
	await(r.t, "the update reaches the primary", func() bool { return primary.wanted.Err() != nil })
	select {
	case <-primary.exited:
		r.t.Fatal("the update has stopped a primary whose replica is down")
	case <-time.After(5 * time.Second):
	}
	r.m.hold(r.namespace, podName(replica), false)
	r.awaitHealthy(2)
	keys.verify()
	// An idle connection to a stopped pod fails once. A shard that is down would fail many writes.
	if len(keys.failures) > 2*(last+1) || slices.ContainsFunc(keys.failures, regexp.MustCompile("CLUSTERDOWN").MatchString) {
		r.t.Errorf("writes have failed during the update: %q", keys.failures)
	}
	r.done("all pods are updated")
}

// The clients' history is linearizable while a pod loses its volume, and when all pods are then
// killed at once and start at new addresses.
func testCrashOfAllPods(r *helmRelease) {
	const pods = 3
	r.install("shards=1,replicas=2")
	r.awaitHealthy(1)
	addresses := func() (all []string) {
		for i := range pods {
			all = append(all, fmt.Sprint(hostIP(r.pod(i).host), ":", podPort))
		}
		return all
	}
	clients := startClientsAt(r.t, addresses(), r.password, shortTimeout)
	clients.awaitWrites()
	isPrimary := func(i int) bool { return strings.HasPrefix(r.call(i, "ROLE"), "[master") }
	r.destroy(slices.IndexFunc([]int{0, 1, 2}, isPrimary))
	r.awaitHealthy(1)
	clients.awaitWrites()
	r.done("the primary's volume is replaced")

	for i := range pods {
		r.pod(i).crash()
	}
	clients.end()
	r.run("kubectl delete pod --force --selector=app.kubernetes.io/name=ember")
	r.awaitHealthy(1)
	clients.connect(addresses(), r.password, shortTimeout)
	clients.expectLinearizable(failoverErrors...)
	r.done("all pods have restarted")
}

// With TLS and ACL users, clients can verify the nodes' names, and the notes and the backup work.
func testSecured(r *helmRelease) {
	certificate, key := selfSigned(r.t, "ember."+r.namespace+".svc.cluster.local", "*.ember-nodes."+r.namespace+".svc.cluster.local")
	r.run("kubectl create secret generic tls --from-literal=tls.crt='%s' --from-literal=ca.crt='%[1]s' --from-literal=tls.key='%s'",
		certificate, key)
	r.run("kubectl create secret generic users --from-literal=users.acl='user app on >secret ~key* +@all'")
	r.createClaim("backups")
	notes := r.install("shards=2,replicas=0,tls.secret=tls,tls.betweenNodes=true,aclSecret=users,backup.claim=backups,backup.keep=1")
	r.awaitHealthy(2, strings.Fields(regexp.MustCompile(`--port .*`).FindString(notes))...)
	if connection, err := r.m.dial(r.t.Context(), "tcp", fmt.Sprint(hostIP(r.pod(0).host), ":", podPort)); err == nil {
		connection.Close()
		r.t.Error("the plain port is open")
	}
	if log := r.pod(0).log(); strings.Contains(log, "accessible to other users") || strings.Contains(log, "UNPROTECTED") {
		r.t.Errorf("the node warns about its secret:\n%s", log)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		r.t.Fatal(err)
	}
	r.tls = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	r.tls.RootCAs.AddCert(pair.Leaf)
	r.user, r.password = "app", "secret"
	r.fill().verify()
	client := r.connect()
	defer client.Close()
	if setting := client.ConfigGet(r.t.Context(), "tls-cluster"); setting.Val()["tls-cluster"] != "yes" {
		r.t.Error(setting)
	}
	first, _ := r.backUp("first")
	if _, log := r.backUp("second"); !strings.Contains(log, "Backed up 50 keys") || !strings.Contains(log, "Deleted "+first) {
		r.t.Errorf("the second backup does not replace %s:\n%s", first, log)
	}
}

// In standalone mode a plain client writes through the service, also while one pod is down.
func testStandalone(r *helmRelease) {
	r.standalone = true
	r.install("standalone=true,replicas=2")
	r.awaitHealthy(1)
	r.expectRefusal("the release has standalone=true", "helm upgrade ember %s --set image=ember:2", chartDir)
	keys := r.fill()
	keys.keepWriting()
	isPrimary := func(i int) bool { return strings.HasPrefix(r.call(i, "ROLE"), "[master") }
	r.run("kubectl delete pod %s", podName(slices.IndexFunc([]int{0, 1, 2}, isPrimary)))
	r.awaitHealthy(1)
	keys.verify()
	if slices.ContainsFunc(keys.failures, regexp.MustCompile("READONLY").MatchString) {
		r.t.Errorf("the service leads to a replica: %q", keys.failures)
	}
}

// selfSigned returns a certificate for servers and clients, and its key, in PEM format.
func selfSigned(t *testing.T, names ...string) (certificate, key []byte) {
	t.Helper()
	c, err := testcert.New(testcert.Template("ember", names...), nil)
	if err != nil {
		t.Fatal(err)
	}
	return c.PEM, c.KeyPEM
}

func (r *helmRelease) createClaim(name string) {
	r.m.check(r.m.call("POST", "/api/v1/namespaces/"+r.namespace+"/persistentvolumeclaims", fmt.Sprintf(`{"metadata": {"name": %q},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`, name), nil))
}

// backUp runs the scheduled backup now, and returns its directory and its log.
func (r *helmRelease) backUp(job string) (dir, log string) {
	r.t.Helper()
	r.run("kubectl create job %s --from=cronjob/ember-backup", job)
	_, err := r.try("kubectl wait job/%s --for=condition=Complete --timeout=1m", job)
	if log = r.run("kubectl logs job/%s", job); err != nil {
		r.t.Fatalf("%v\n%s", err, log)
	}
	return regexp.MustCompile(`/data/\S+Z`).FindString(log), log
}
