//go:build external

package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// controlPlane is a real etcd, API server, controller manager and scheduler. Their ports are fixed,
// because the tests have a network namespace of their own.
type controlPlane struct {
	t      *testing.T
	dir    string
	client *http.Client
	// running counts the goroutines that end with the test.
	running sync.WaitGroup
}

const (
	apiServer = "https://127.0.0.1:6443"
	apiToken  = "token-of-the-test"
	// controllers leaves out those that need real kubelets.
	controllers = "statefulset,disruption,persistentvolume-binder,pvc-protection,garbagecollector,job,endpointslice"
)

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	longtest.External(t, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "helm")
	if networkError != nil {
		longtest.Skip(t, "the test network cannot be created: %v", networkError)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	c := &controlPlane{t: t, dir: t.TempDir(), client: &http.Client{Transport: transport}}
	authority := servertest.NewAuthority(t)
	t.Cleanup(c.running.Wait)
	key, certificate := authority.Path("server.key"), authority.Path("server.crt")
	c.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
	c.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address=10.9.0.1",
		"--tls-cert-file="+certificate, "--tls-private-key-file="+key, "--token-auth-file="+c.write("tokens", apiToken+",admin,admin"),
		"--service-account-key-file="+certificate, "--service-account-signing-key-file="+key, "--service-account-issuer=test",
		"--service-cluster-ip-range=10.10.0.0/24", "--enable-priority-and-fairness=false",
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",
		"--feature-gates=PodTopologyLabelsAdmission=true") // the default since Kubernetes 1.35
	awaitSlowly(t, "the API server is ready", func() bool { return c.call("GET", "/readyz", "", nil) == nil })
	common := []string{"--kubeconfig=" + c.kubeconfig("default"), "--leader-elect=false", "--secure-port=0", "--kube-api-qps=500"}
	c.start("kube-controller-manager", append(common, "--controllers="+controllers, "--pvclaimbinder-sync-period=1s")...)
	c.start("kube-scheduler", common...)
	return c
}

// write writes a file, and returns its path.
func (c *controlPlane) write(name, content string) string {
	path := filepath.Join(c.dir, name)
	c.check(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// check reports an error, unless the test is ending. Any goroutine may call it.
func (c *controlPlane) check(err error) {
	c.t.Helper()
	if err != nil && c.t.Context().Err() == nil {
		c.t.Error(err)
	}
}

// kubeconfig writes a configuration for the clients of a namespace, and returns its path.
func (c *controlPlane) kubeconfig(namespace string) string {
	return c.write(namespace+".kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: test,
		clusters: [{name: test, cluster: {server: %q, insecure-skip-tls-verify: true}}], users: [{name: test, user: {token: %s}}],
		contexts: [{name: test, context: {cluster: test, user: test, namespace: %s}}]}`, apiServer, apiToken, namespace))
}

// start runs a program until the test ends.
func (c *controlPlane) start(program string, args ...string) {
	command := exec.CommandContext(c.t.Context(), program, args...)
	command.Dir, command.Env = c.dir, []string{"GOGC=400"}
	c.running.Go(func() {
		log, err := command.CombinedOutput()
		c.check(fmt.Errorf("%s has ended: %w\n%s", program, err, log[max(0, len(log)-*logBytes):]))
	})
}

// request sends a JSON body, or a strategic merge patch, to the API server.
func (c *controlPlane) request(method, path, body string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(c.t.Context(), method, apiServer+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+apiToken)
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s %s: %s", method, path, text)
	}
	return response.Body, nil
}

// call is like request, and decodes the response into result unless that is nil.
func (c *controlPlane) call(method, path, body string, result any) error {
	response, err := c.request(method, path, body)
	if err != nil {
		return err
	}
	defer response.Close()
	if result == nil {
		return nil
	}
	return json.NewDecoder(response).Decode(result)
}

// watch calls handle for each object of a collection and for each change, until the test ends.
func watch[Object any](c *controlPlane, path string, handle func(object *Object, deleted bool)) {
	c.running.Go(func() {
		events, err := c.request("GET", path+"?watch=true&resourceVersion=0", "")
		if err != nil {
			c.check(err)
			return
		}
		defer events.Close()
		for decoder := json.NewDecoder(events); err == nil; {
			var event struct {
				Type   string
				Object Object
			}
			if err = decoder.Decode(&event); err == nil {
				handle(&event.Object, event.Type == "DELETED")
			}
		}
		c.check(fmt.Errorf("the watch of %s has ended: %w", path, err))
	})
}

// awaitSlowly is like await, for conditions that take long and are costly to poll.
func awaitSlowly(t *testing.T, what string, condition func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for !condition() {
		if sleep(ctx, 250*time.Millisecond); ctx.Err() != nil {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// metadata is the part of an object's metadata that the tests read.
type metadata struct {
	Name, Namespace, UID, DeletionTimestamp string
	Labels, Annotations                     map[string]string
	Generation                              int
}

// path returns the path of an object of the core API in the same namespace.
func (m *metadata) path(resource, name string) string {
	return "/api/v1/namespaces/" + m.Namespace + "/" + resource + "/" + name
}
