//go:build external

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// machines stands in for all of a Kubernetes cluster but its control plane: the kubelets, the
// provisioner of volumes, DNS and kube-proxy.
type machines struct {
	*controlPlane
	// logPort serves `kubectl logs`.
	logPort int

	mutex sync.Mutex // guards the fields below
	// power has a context for each machine, which ends when the machine fails.
	power map[string]context.Context
	// pods has every pod that was ever scheduled, oldest first.
	pods []*kubeletPod
	// held has the pods that cannot start, as if their image were missing, by NAMESPACE/NAME.
	held map[string]bool
	// endpoints has the endpoint slices by UID.
	endpoints map[string]*endpointSlice
}

const zoneLabel = "topology.kubernetes.io/zone"

func startMachines(t *testing.T) *machines {
	t.Helper()
	m := &machines{
		controlPlane: startControlPlane(t),
		power:        map[string]context.Context{}, held: map[string]bool{}, endpoints: map[string]*endpointSlice{},
	}
	logs := httptest.NewTLSServer(http.HandlerFunc(m.serveLog))
	t.Cleanup(logs.Close)
	m.logPort = logs.Listener.Addr().(*net.TCPAddr).Port
	m.check(os.Mkdir(filepath.Join(m.dir, "dns"), 0o755))
	m.check(m.call("POST", "/apis/storage.k8s.io/v1/storageclasses", `{"provisioner": "test", "volumeBindingMode": "WaitForFirstConsumer",
		"allowVolumeExpansion": true,
		"metadata": {"name": "zonal", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}`, nil))
	watch(m.controlPlane, "/api/v1/pods", m.syncPod)
	watch(m.controlPlane, "/api/v1/persistentvolumeclaims", m.provision)
	watch(m.controlPlane, "/apis/discovery.k8s.io/v1/endpointslices", m.publish)
	return m
}

// add adds a machine with the label pool, and returns the function that cuts its power.
func (m *machines) add(name, zone, pool string) context.CancelFunc {
	power, cut := context.WithCancel(m.t.Context())
	m.mutex.Lock()
	m.power[name] = power
	m.mutex.Unlock()
	m.check(m.call("POST", "/api/v1/nodes", fmt.Sprintf(`{
		"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q, %q: %q, "pool": %q}},
		"status": {"capacity": {"cpu": "8", "memory": "16Gi", "pods": "50"}, "conditions": [{"type": "Ready", "status": "True"}],
			"addresses": [{"type": "InternalIP", "address": "127.0.0.1"}], "daemonEndpoints": {"kubeletEndpoint": {"Port": %d}}}}`,
		name, zoneLabel, zone, pool, m.logPort), nil))
	return cut
}

// syncPod starts a pod that has been scheduled, and stops one that is being deleted.
func (m *machines) syncPod(object *podObject, deleted bool) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if object.Spec.NodeName == "" {
		return
	}
	at := slices.IndexFunc(m.pods, func(p *kubeletPod) bool { return p.Metadata.UID == object.Metadata.UID })
	if at < 0 {
		at = len(m.pods)
		m.pods = append(m.pods, newKubeletPod(m.power[object.Spec.NodeName], m, object))
		m.running.Go(m.pods[at].run)
	}
	if deleted || object.Metadata.DeletionTimestamp != "" {
		m.pods[at].terminate()
	}
}

// pod returns the latest pod that had a name, or nil.
func (m *machines) pod(namespace, name string) *kubeletPod {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for _, p := range slices.Backward(m.pods) {
		if p.Metadata.Namespace == namespace && p.Metadata.Name == name {
			return p
		}
	}
	return nil
}

func (m *machines) hold(namespace, name string, held bool) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.held[namespace+"/"+name] = held
}

func (m *machines) isHeld(pod *metadata) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.held[pod.Namespace+"/"+pod.Name]
}

// serveLog serves /containerLogs/NAMESPACE/POD/CONTAINER.
func (m *machines) serveLog(response http.ResponseWriter, request *http.Request) {
	parts := strings.Split(request.URL.Path, "/")
	fmt.Fprint(response, m.pod(parts[2], parts[3]).log())
}

type claimObject struct {
	Metadata metadata
	Spec     struct {
		VolumeName string
		Resources  struct{ Requests struct{ Storage string } }
	}
}

// provision creates a volume in the zone of the machine that the scheduler has chosen for a claim.
// If the claim's size is given in Mi, the volume really has that size, and grows with the claim.
func (m *machines) provision(claim *claimObject, deleted bool) {
	machine := claim.Metadata.Annotations["volume.kubernetes.io/selected-node"]
	if deleted || machine == "" {
		return
	}
	name := "volume-" + claim.Metadata.UID
	dir := m.volume(name)
	megabytes, small := strings.CutSuffix(claim.Spec.Resources.Requests.Storage, "Mi")
	if _, err := os.Stat(dir); err == nil {
		if small {
			m.check(syscall.Mount("", dir, "", syscall.MS_REMOUNT, "size="+megabytes+"m"))
		}
		return
	}
	m.check(os.MkdirAll(dir, 0o700))
	if small {
		m.check(syscall.Mount("none", dir, "tmpfs", 0, "size="+megabytes+"m"))
		m.t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	}
	m.check(os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	var node struct{ Metadata metadata }
	m.check(m.call("GET", "/api/v1/nodes/"+machine, "", &node))
	m.check(m.call("POST", "/api/v1/persistentvolumes", fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {
		"storageClassName": "zonal", "capacity": {"storage": %q}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"},
		"claimRef": {"namespace": %q, "name": %q, "uid": %q},
		"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": %q, "operator": "In", "values": [%q]}]}]}}}}`,
		name, claim.Spec.Resources.Requests.Storage, claim.Metadata.Namespace, claim.Metadata.Name, claim.Metadata.UID,
		zoneLabel, node.Metadata.Labels[zoneLabel]), nil))
}

// volume returns the directory of a persistent volume.
func (m *machines) volume(name string) string { return filepath.Join(m.dir, "volumes", name) }

type endpointSlice struct {
	Metadata metadata
	Ports    []struct {
		Name string
		Port int
	}
	Endpoints []struct {
		Addresses  []string
		Hostname   string
		Conditions struct{ Ready bool }
	}
}

// publish writes the file that is /etc/hosts in all pods. The name of a service leads straight to
// its ready pods, so a pod cannot use a service that changes the port.
func (m *machines) publish(slice *endpointSlice, deleted bool) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.endpoints[slice.Metadata.UID] = slice; deleted {
		delete(m.endpoints, slice.Metadata.UID)
	}
	var hosts strings.Builder
	for _, slice := range m.endpoints {
		for name, addresses := range slice.names() {
			for _, address := range addresses {
				fmt.Fprintln(&hosts, address, name)
			}
		}
	}
	m.check(os.Rename(m.write("hosts", hosts.String()), filepath.Join(m.dir, "dns/hosts")))
}

// names returns the addresses for the name of the service, and for those of its pods.
func (s *endpointSlice) names() map[string][]string {
	service := s.Metadata.Labels["kubernetes.io/service-name"] + "." + s.Metadata.Namespace + ".svc.cluster.local"
	names := map[string][]string{}
	for _, endpoint := range s.Endpoints {
		if endpoint.Conditions.Ready {
			names[service] = append(names[service], endpoint.Addresses...)
			if endpoint.Hostname != "" {
				names[endpoint.Hostname+"."+service] = endpoint.Addresses
			}
		}
	}
	return names
}

// dial connects a client of the test to a pod's name or address. In place of a port's number, the
// address of a service has its name.
func (m *machines) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	m.mutex.Lock()
	for _, slice := range m.endpoints {
		if addresses := slice.names()[host]; len(addresses) > 0 {
			host = addresses[rand.IntN(len(addresses))]
			for _, p := range slice.Ports {
				if p.Name == port {
					port = fmt.Sprint(p.Port)
				}
			}
		}
	}
	m.mutex.Unlock()
	if net.ParseIP(host) == nil {
		return nil, fmt.Errorf("%s has no ready endpoint", host)
	}
	dialer := net.Dialer{Timeout: 500 * time.Millisecond}
	return dialer.DialContext(ctx, network, net.JoinHostPort(host, port))
}
