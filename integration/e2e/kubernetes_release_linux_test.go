//go:build external

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

const chartDir = deployDir + "helm/ember"

// helmRelease is the release "ember", in a namespace and on machines of its own.
type helmRelease struct {
	t         *testing.T
	m         *machines
	namespace string
	// env is the environment of kubectl and helm.
	env []string
	// cutPower fails the machine of a zone, whose name is NAMESPACE-ZONE.
	cutPower map[string]context.CancelFunc
	// user, password and tls are what the test's clients use.
	user, password string
	tls            *tls.Config
	began          time.Time
	standalone     bool
}

// newRelease creates the namespace, which admits only restricted pods, and one machine in each of
// three zones.
func newRelease(t *testing.T, m *machines) *helmRelease {
	t.Helper()
	t.Parallel()
	_, name, _ := strings.Cut(strings.ToLower(t.Name()), "/")
	r := &helmRelease{t: t, m: m, namespace: name, cutPower: map[string]context.CancelFunc{}, began: time.Now()}
	r.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir, "KUBECONFIG=" + m.kubeconfig(name), "GOGC=400"}
	m.check(m.call("POST", "/api/v1/namespaces",
		fmt.Sprintf(`{"metadata": {"name": %q, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, name), nil))
	for _, zone := range []string{"a", "b", "c"} {
		r.cutPower[zone] = m.add(name+"-"+zone, zone, name)
		t.Cleanup(r.cutPower[zone])
	}
	t.Cleanup(r.describeFailure)
	return r
}

func (r *helmRelease) describeFailure() {
	if !r.t.Failed() {
		return
	}
	get := exec.Command("kubectl", "get", "events", "--field-selector=type=Warning")
	get.Env = r.env
	events, _ := get.CombinedOutput()
	r.t.Logf("%s", events[max(0, len(events)-*logBytes):])
	for i := 0; r.pod(i) != nil; i++ {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		readiness, _ := r.pod(i).fetch(ctx, podHTTPPort, "/readyz")
		cancel()
		log := r.pod(i).log()
		r.t.Logf("%s answers /readyz with %q. The end of its log:\n%s", podName(i), readiness, log[max(0, len(log)-*logBytes):])
	}
}

// done logs the end of a stage.
func (r *helmRelease) done(stage string) {
	r.t.Helper()
	r.t.Logf("%5.1f s: %s", time.Since(r.began).Seconds(), stage)
}

// try runs a line of the shell, and returns its output.
func (r *helmRelease) try(line string, args ...any) (string, error) {
	command := exec.CommandContext(r.t.Context(), "sh", "-ec", fmt.Sprintf(line, args...))
	command.Env = r.env
	text, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", command.Args[2], err, text)
	}
	return string(text), err
}

// run is like try, but fails the test on an error.
func (r *helmRelease) run(line string, args ...any) string {
	r.t.Helper()
	text, err := r.try(line, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	return text
}

// expectRefusal runs a line that must fail, and print why.
func (r *helmRelease) expectRefusal(why, line string, args ...any) {
	r.t.Helper()
	if text, err := r.try(line, args...); err == nil || !strings.Contains(text, why) {
		r.t.Fatalf("%s is not refused with %q:\n%s", fmt.Sprintf(line, args...), why, text)
	}
}

// install installs the chart, waits for its pods, and returns its notes.
func (r *helmRelease) install(values string) string {
	r.t.Helper()
	notes := r.run("helm install ember %s --set image=ember,failureDomain=zone,nodeSelector.pool=%s,%s", chartDir, r.namespace, values)
	r.password = r.m.secret(&metadata{Namespace: r.namespace}, "ember", "password")
	r.awaitPods()
	return notes
}

const helmUpgrade = "helm upgrade ember " + chartDir + " --reuse-values --set %s"

// awaitPods waits until all pods of the StatefulSet are up to date and ready, and returns how many
// there are.
func (r *helmRelease) awaitPods() (count int) {
	r.t.Helper()
	awaitSlowly(r.t, "all pods are up to date and ready", func() bool {
		var set struct {
			Metadata metadata
			Spec     struct{ Replicas int }
			Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
		}
		r.m.check(r.m.call("GET", "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/ember", "", &set))
		count = set.Spec.Replicas
		for i := range count {
			if p := r.pod(i); p == nil || p.wanted.Err() != nil || p.sandbox.Load() == nil {
				return false // the status is out of date
			}
		}
		s := set.Status
		current := s.ObservedGeneration == set.Metadata.Generation
		return current && s.Replicas == count && s.ReadyReplicas == count && s.UpdatedReplicas == count
	})
	return count
}

func podName(ordinal int) string { return fmt.Sprint("ember-", ordinal) }

func (r *helmRelease) pod(ordinal int) *kubeletPod { return r.m.pod(r.namespace, podName(ordinal)) }

// awaitHealthy waits until `embernode status` finds all pods ready, no other member, and the given
// number of shards.
func (r *helmRelease) awaitHealthy(shards int, flags ...string) {
	r.t.Helper()
	want := fmt.Sprintf("Shards: %d. Nodes: %d of %[2]d ready", shards, r.awaitPods())
	status := r.pod(0).command(append([]string{"status", "--wait=1m"}, flags...)...)
	if text, err := status.CombinedOutput(); status.ProcessState.ExitCode() > 1 || !strings.Contains(string(text), want) {
		r.t.Fatalf("embernode status does not print %q: %v\n%s", want, err, text)
	}
}

// tryCall sends a command to a pod, as redis-cli does through `kubectl port-forward`.
func (r *helmRelease) tryCall(ordinal int, args ...any) (string, error) {
	client := redis.NewClient(&redis.Options{
		Addr: fmt.Sprint(hostIP(r.pod(ordinal).host), ":", podPort), Password: r.password,
		Dialer: r.m.dial, DialerRetries: 1, MaxRetries: -1, ReadTimeout: 20 * time.Second,
	})
	defer client.Close()
	reply, err := client.Do(r.t.Context(), args...).Result()
	return fmt.Sprint(reply), err
}

// call is like tryCall, but fails the test on an error.
func (r *helmRelease) call(ordinal int, args ...any) string {
	r.t.Helper()
	reply, err := r.tryCall(ordinal, args...)
	if err != nil {
		r.t.Fatalf("%s: %v: %v", podName(ordinal), args, err)
	}
	return reply
}

// shardOf returns the ordinals of the pods in the shard of a pod.
func (r *helmRelease) shardOf(ordinal int) (members []int) {
	r.t.Helper()
	shard := r.call(ordinal, "CLUSTER", "MYSHARDID")
	for i := range r.awaitPods() {
		if r.call(i, "CLUSTER", "MYSHARDID") == shard {
			members = append(members, i)
		}
	}
	return members
}

// connect returns a cluster client that knows only the service.
func (r *helmRelease) connect() redis.UniversalClient {
	port, dial := "client", r.m.dial
	if r.tls != nil {
		port = "tls"
		dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			connection, err := r.m.dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			config := r.tls.Clone()
			config.ServerName, _, _ = net.SplitHostPort(address)
			return tls.Client(connection, config), nil
		}
	}
	return redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs: []string{"ember." + r.namespace + ".svc.cluster.local:" + port}, IsClusterMode: !r.standalone,
		Username: r.user, Password: r.password, Dialer: dial, DialerRetries: 1, MaxRetries: -1,
	})
}

// ledger is a client that writes numbered keys, and remembers those that were acknowledged.
type ledger struct {
	r       *helmRelease
	stop    func()
	written []int
	// next is the number of the next key, and failures describes the writes that have failed.
	next     int
	failures []string
}

// write writes the next key, and returns the client for the one after it.
func (l *ledger) write(client redis.UniversalClient) redis.UniversalClient {
	l.next++
	err := client.Set(l.r.t.Context(), fmt.Sprint("key", l.next), l.next, 0).Err()
	if err == nil {
		l.written = append(l.written, l.next)
		return client
	}
	l.failures = append(l.failures, fmt.Sprintf("%.1f s: %v", time.Since(l.r.began).Seconds(), err))
	client.Close()
	return l.r.connect()
}

// fill writes enough keys for every shard to have some.
func (r *helmRelease) fill() *ledger {
	r.t.Helper()
	l, client := &ledger{r: r, stop: func() {}}, r.connect()
	await(r.t, "a client has written 50 keys", func() bool {
		client = l.write(client)
		return len(l.written) == 50
	})
	client.Close()
	l.failures = nil
	return l
}

// keepWriting writes until the next call of verify.
func (l *ledger) keepWriting() {
	ctx, cancel := context.WithCancel(l.r.t.Context())
	stopped := make(chan struct{})
	l.stop = func() {
		cancel()
		<-stopped
	}
	l.r.t.Cleanup(l.stop)
	go func() {
		defer close(stopped)
		client := l.r.connect()
		for ; ctx.Err() == nil; sleep(ctx, 50*time.Millisecond) {
			client = l.write(client)
		}
		client.Close()
	}()
}

// verify stops writing, and checks that every acknowledged key can be read.
func (l *ledger) verify() {
	t := l.r.t
	t.Helper()
	l.stop()
	var replies []redis.Cmder
	awaitSlowly(t, "all keys can be read", func() bool {
		client := l.r.connect()
		defer client.Close()
		var err error
		replies, err = client.Pipelined(t.Context(), func(pipe redis.Pipeliner) error {
			for _, number := range l.written {
				pipe.Exists(t.Context(), fmt.Sprint("key", number))
			}
			return nil
		})
		return err == nil
	})
	for _, reply := range replies {
		if reply.(*redis.IntCmd).Val() != 1 {
			t.Fatalf("an acknowledged key is lost: %v", reply)
		}
	}
	t.Logf("%d keys are there; %d writes have failed: %q", len(l.written), len(l.failures), l.failures[:min(len(l.failures), 3)])
}
