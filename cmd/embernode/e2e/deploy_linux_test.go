//go:build external

package e2e

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/ember-cluster/ember/internal/longtest"
)

const deployDir = "../../../deploy/"

// object has the fields of the chart's Secret and StatefulSet that decide what a pod runs. Package
// internal/kubernetes checks the others.
type object struct {
	Kind     string
	Metadata struct{ Name, Namespace string }
	Data     map[string]string
	Spec     struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Template    struct{ Spec podSpec }
	}
}

type podSpec struct {
	Containers []struct {
		Args []string
		Env  []struct {
			Name      string
			ValueFrom struct {
				FieldRef struct {
					FieldPath string `yaml:"fieldPath"`
				} `yaml:"fieldRef"`
				SecretKeyRef struct{ Key string } `yaml:"secretKeyRef"`
			} `yaml:"valueFrom"`
		}
		VolumeMounts []struct {
			Name      string
			MountPath string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
		Ports []struct {
			Name          string
			ContainerPort int `yaml:"containerPort"`
		}
		ReadinessProbe httpProbe `yaml:"readinessProbe"`
		LivenessProbe  httpProbe `yaml:"livenessProbe"`
	}
	Volumes []struct {
		Name   string
		Secret struct{ Items []struct{ Key, Path string } }
	}
}

type httpProbe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

// resolve does what the kubelet does to a pod's specification. fields are the values of the
// downward API.
func (s *podSpec) resolve(fields, secret map[string]string) container {
	spec, c := &s.Containers[0], container{files: map[string]string{}}
	var references []string
	for _, variable := range spec.Env {
		value := fields[variable.ValueFrom.FieldRef.FieldPath] + secret[variable.ValueFrom.SecretKeyRef.Key]
		c.env, references = append(c.env, variable.Name+"="+value), append(references, "$("+variable.Name+")", value)
	}
	for _, arg := range spec.Args {
		c.args = append(c.args, strings.NewReplacer(references...).Replace(arg))
	}
	for _, mount := range spec.VolumeMounts {
		for _, volume := range s.Volumes {
			for _, item := range volume.Secret.Items {
				if volume.Name == mount.Name {
					c.files[path.Join(mount.MountPath, item.Path)] = secret[item.Key]
				}
			}
		}
	}
	return c
}

// output runs a program that must succeed.
func output(t *testing.T, command *exec.Cmd) []byte {
	t.Helper()
	var stderr bytes.Buffer
	command.Stderr = &stderr
	text, err := command.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", command.Args, err, text, &stderr)
	}
	return text
}

// renderChart returns the StatefulSet and the contents of the Secret.
func renderChart(t *testing.T, shards int) (set object, secret map[string]string) {
	t.Helper()
	secret = map[string]string{}
	manifests := output(t, exec.Command("helm", "template", "demo", deployDir+"helm/ember", fmt.Sprint("--set=image=ember,failureDomain=zone,shards=", shards)))
	for decoder := yaml.NewDecoder(bytes.NewReader(manifests)); ; {
		var o object
		if err := decoder.Decode(&o); errors.Is(err, io.EOF) {
			return set, secret
		} else if err != nil {
			t.Fatal(err)
		}
		if o.Kind == "StatefulSet" {
			set = o
		}
		for key, encoded := range o.Data {
			value, err := base64.StdEncoding.DecodeString(encoded)
			if err != nil {
				t.Fatal(err)
			}
			secret[key] = string(value)
		}
	}
}

// The command lines of the Helm chart form a cluster that keeps its data when a pod loses its
// volume, when a shard is added, and when all pods restart at new addresses.
func TestDeployChart(t *testing.T) {
	longtest.External(t, "helm", "promtool")
	t.Parallel()
	set, secret := renderChart(t, 3)
	spec := &set.Spec.Template.Spec
	d := &deployment{t: t, password: secret["password"]}
	startMissingPods := func() {
		running := len(d.pods)
		for i := running; i < set.Spec.Replicas; i++ {
			name := fmt.Sprint(set.Metadata.Name, "-", i)
			d.add(fmt.Sprintf("%s.%s.%s.svc.cluster.local", name, set.Spec.ServiceName, set.Metadata.Namespace), func(ip string) container {
				return spec.resolve(map[string]string{
					"metadata.name": name, "status.podIP": ip, "metadata.labels['topology.kubernetes.io/zone']": fmt.Sprint("zone", i%zones),
				}, secret)
			})
		}
		d.start(d.pods[running:]...)
	}
	startMissingPods()
	d.expectSafePlacement()
	d.expectProtected()
	checkProbes(t, spec, d.pods[0])
	clients := d.startClients()
	clients.awaitAllShards()
	checkAlertRules(t, d)

	d.replaceVolume(d.primaryOf("a"))
	d.expectSafePlacement()
	clients.awaitAllShards()

	set, _ = renderChart(t, 4) // an upgrade keeps the secret
	startMissingPods()
	await(t, "the new pods form a shard", func() bool { return strings.Contains(d.awaitStatus(), "Shards: 4.") })
	clients.awaitAllShards()

	clients.end()
	for _, p := range d.pods {
		p.kill()
	}
	d.start(d.pods...)
	t.Log(d.awaitStatus())
	clients.connect(d.addresses(), d.password, shortTimeout)
	clients.expectLinearizable(failoverErrors...)
}

// expectProtected checks that the nodes have taken the password and the cluster secret.
func (d *deployment) expectProtected() {
	d.t.Helper()
	if d.pods[0].info("cluster_bus_sealed") != "1" {
		d.t.Error("the cluster bus is not protected")
	}
	anonymous := deployment{t: d.t}
	if output, _ := anonymous.embernode("status", d.pods[0].address()); !strings.Contains(output, "NOAUTH") {
		d.t.Errorf("a client without the password gets:\n%s", output)
	}
}

func checkProbes(t *testing.T, spec *podSpec, p *pod) {
	t.Helper()
	ports := map[string]int{}
	for _, port := range spec.Containers[0].Ports {
		ports[port.Name] = port.ContainerPort
	}
	for _, probe := range []httpProbe{spec.Containers[0].ReadinessProbe, spec.Containers[0].LivenessProbe} {
		if body, err := p.get(probe.HTTPGet.Path); err != nil || body != "ok\n" || ports[probe.HTTPGet.Port] != podHTTPPort {
			t.Errorf("the probe %v gets %q, %v", probe, body, err)
		}
	}
}

// checkAlertRules checks that a primary serves every metric that the example alerts use, that the
// manual names only metrics that exist, and that promtool finds no fault in them.
func checkAlertRules(t *testing.T, d *deployment) {
	t.Helper()
	var all string
	for _, p := range d.pods {
		metrics, err := p.get("/metrics")
		if err != nil {
			t.Fatal(err)
		}
		lint := exec.Command("promtool", "check", "metrics")
		lint.Stdin = strings.NewReader(metrics)
		output(t, lint)
		all += metrics
	}
	primary, _ := d.primaryOf("a").get("/metrics")
	rules, err := os.ReadFile(deployDir + "prometheus/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile(deployDir + "../docs/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Metrics\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for text, metrics := range map[string]string{string(rules): primary, section: all} {
		names := regexp.MustCompile(`\bember_\w+`).FindAllString(text, -1)
		if len(names) == 0 {
			t.Errorf("no metric is named in:\n%s", text)
		}
		for _, name := range names {
			if !strings.Contains(metrics, "# TYPE "+name+" ") {
				t.Errorf("there is no metric %s", name)
			}
		}
	}
}

// The command lines of the Compose file form a cluster.
func TestDeployCompose(t *testing.T) {
	longtest.External(t, "docker-compose")
	t.Parallel()
	d := &deployment{t: t, password: "open sesame"}
	compose := exec.Command("docker-compose", "--file", deployDir+"compose.yaml", "config")
	compose.Env = append(os.Environ(), "EMBER_PASSWORD="+d.password, "EMBER_CLUSTER_SECRET="+strings.Repeat("0123456789abcdef", 4))
	var project struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
		}
	}
	if err := yaml.Unmarshal(output(t, compose), &project); err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(project.Services)) {
		c := container{args: project.Services[name].Command}
		for variable, value := range project.Services[name].Environment {
			c.env = append(c.env, variable+"="+value)
		}
		d.add(name, func(string) container { return c })
	}
	d.start(d.pods...)
	if status := d.awaitStatus(); !strings.Contains(status, "Shards: 3.") {
		t.Error(status)
	}
	d.expectProtected()
}

// The command line of the systemd unit forms a cluster with the example configuration file.
func TestDeployUnit(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile(deployDir + "systemd/ember.service")
	if err != nil {
		t.Fatal(err)
	}
	example, err := os.ReadFile(deployDir + "systemd/ember.conf")
	if err != nil {
		t.Fatal(err)
	}
	args := strings.Fields(string(regexp.MustCompile(`(?m)^ExecStart=.*`).Find(unit)))[1:]
	d := &deployment{t: t, password: "PASSWORD"}
	for i := range 6 {
		name := fmt.Sprint("ember", i+1)
		edit := strings.NewReplacer("# requirepass", "requirepass", "hostname ember1", "hostname "+name, "zone-a", fmt.Sprint("zone", i%zones))
		d.add(name, func(string) container {
			return container{args: args, files: map[string]string{
				"etc/ember/ember.conf": edit.Replace(string(example)), "etc/ember/cluster.secret": strings.Repeat("0123456789abcdef", 4),
			}}
		})
	}
	d.start(d.pods...)
	d.expectSafePlacement()
	d.expectProtected()
}
