//go:build external

package e2e

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

const deployDir = "../../deploy/"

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
	dashboard, err := os.ReadFile(deployDir + "grafana/why-is-it-slow.json")
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile(deployDir + "../docs/store/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Metrics\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for text, metrics := range map[string]string{string(rules): primary, string(dashboard): all, section: all} {
		names := regexp.MustCompile(`\bember_\w+`).FindAllString(text, -1)
		if len(names) == 0 {
			t.Errorf("no metric is named in:\n%s", text)
		}
		for _, name := range names {
			family := strings.TrimSuffix(strings.TrimSuffix(name, "_sum"), "_bucket") // of a histogram
			if !strings.Contains(metrics, "# TYPE "+family+" ") {
				t.Errorf("there is no metric %s", name)
			}
		}
	}
}

// The command lines of the Compose files form a cluster.
func TestDeployCompose(t *testing.T) {
	longtest.External(t, "docker-compose")
	t.Parallel()
	cluster := testCompose(t, "compose.yaml", "Shards: 3.")
	if standalone := testCompose(t, "compose.standalone.yaml", "Shards: 1."); standalone == cluster {
		t.Errorf("both files use the volumes of the project %s", cluster)
	}
}

// testCompose returns the project's name.
func testCompose(t *testing.T, file, want string) string {
	d := &deployment{t: t, password: "open sesame"}
	compose := exec.Command("docker-compose", "--file", deployDir+file, "config")
	compose.Env = append(os.Environ(), "EMBER_PASSWORD="+d.password, "EMBER_CLUSTER_SECRET="+strings.Repeat("0123456789abcdef", 4))
	var project struct {
		Name     string
		Services map[string]struct {
			Healthcheck struct{ Test []string }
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
	if status := d.awaitStatus(); !strings.Contains(status, want) {
		t.Error(status)
	}
	d.expectProtected()
	for _, p := range d.pods {
		check := project.Services[p.name].Healthcheck.Test
		if len(check) < 2 || check[1] != "embernode" {
			t.Fatalf("%s has the health check %q", p.name, check)
		}
		d.mustRun(append(check[2:], "--host", hostIP(p.host))...)
	}
	return project.Name
}

// Behind HAProxy with the example configuration, a frozen node loses its clients and gets no more.
func TestDeployHAProxy(t *testing.T) {
	longtest.External(t, "haproxy")
	t.Parallel()
	d := &deployment{t: t}
	c := container{
		args: strings.Fields("--standalone --dir /data --http-address :9121 --seed-peers a:6379,b:6379,c:6379 --primary-port 6380 " +
			"--protected-mode no"),
		env: []string{"EMBER_CLUSTER_SECRET=" + strings.Repeat("0123456789abcdef", 4)},
	}
	for _, name := range []string{"a", "b", "c"} {
		d.add(name, func(string) container { return c })
	}
	d.start(d.pods...)
	d.awaitStatus()
	address := startHAProxy(t, d.pods)
	connect := func() *redis.Client {
		client := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1})
		t.Cleanup(func() { client.Close() })
		return client
	}
	allWrite := func() bool {
		return !slices.ContainsFunc(d.pods, func(*pod) bool { return connect().Incr(t.Context(), "count").Err() != nil })
	}
	await(t, "each node leads to the primary", allWrite)

	// From now on the health checks get NOPERM.
	if err := connect().Do(t.Context(), "ACL", "SETUSER", "default", "-ping").Err(); err != nil {
		t.Fatal(err)
	}

	const workers = 12
	ended := make(chan error, workers)
	for range workers {
		go func() { ended <- connect().BRPop(t.Context(), 0, "jobs").Err() }()
	}
	primary := slices.IndexFunc(d.pods, func(p *pod) bool { return p.info("role") == "master" })
	await(t, "the workers wait", func() bool { return d.pods[primary].info("blocked_clients") == fmt.Sprint(workers) })
	d.pods[(primary+1)%len(d.pods)].signal(syscall.SIGSTOP)
	await(t, "the workers at the frozen node are closed", func() bool { return len(ended) > 0 })
	await(t, "new clients avoid it", allWrite)
}

// startHAProxy runs the example configuration in front of the pods, and returns its address.
func startHAProxy(t *testing.T, pods []*pod) string {
	t.Helper()
	address := fmt.Sprint("127.0.0.1:", servertest.FreePorts(t, 1)[0])
	text := strings.Replace(readFile(t, deployDir+"haproxy.cfg"), "bind :6379", "bind "+address, 1)
	for _, p := range pods {
		text = strings.Replace(text, " "+p.name+":", " "+hostIP(p.host)+":", 1)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	output(t, exec.Command("haproxy", "-c", "-dW", "-f", file)) // a warning is an error
	proxy := exec.Command("haproxy", "-db", "-n", "100", "-f", file)
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = proxy.Process.Kill()
		_ = proxy.Wait()
	})
	return address
}

// The command line of the systemd unit forms a cluster with the example configuration file, in
// which every optional setting is turned on.
func TestDeployUnit(t *testing.T) {
	longtest.External(t, "promtool")
	t.Parallel()
	args := strings.Fields(regexp.MustCompile(`(?m)^ExecStart=.*`).FindString(readFile(t, deployDir+"systemd/ember.service")))[1:]
	example := regexp.MustCompile(`(?m)^# (requirepass|aclfile|tls-)`).ReplaceAllString(readFile(t, deployDir+"systemd/ember.conf"), "$1")
	authority := servertest.NewAuthority(t)
	files := map[string]string{
		"etc/ember/cluster.secret": strings.Repeat("0123456789abcdef", 4),
		"etc/ember/acl/users.acl":  "user app on >secret +@all\n",
		"etc/ember/tls.crt":        readFile(t, authority.Path("server.crt")),
		"etc/ember/tls.key":        readFile(t, authority.Path("server.key")),
		"etc/ember/ca.crt":         readFile(t, authority.Path("ca.crt")),
	}
	d := &deployment{t: t, password: "PASSWORD"}
	for i := range 6 {
		name := fmt.Sprint("ember", i+1)
		edit := strings.NewReplacer("hostname ember1", "hostname "+name, "zone-a", fmt.Sprint("zone", i%zones))
		c := container{args: args, files: maps.Clone(files)}
		c.files["etc/ember/ember.conf"] = edit.Replace(example)
		d.add(name, func(string) container { return c })
	}
	d.start(d.pods...)
	d.expectSafePlacement()
	d.expectProtected()
	d.mustRun("status", "--user=app", "--pass=secret", "--host", hostIP(d.pods[0].host), "--port=6380", "--tls",
		"--cacert", authority.Path("ca.crt"), "--cert", authority.Path("client.crt"), "--key", authority.Path("client.key"))
	checkAlertRules(t, d)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
