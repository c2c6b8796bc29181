//go:build external

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// podObject has the fields of a pod that decide what a kubelet does.
type podObject struct {
	Metadata metadata
	Spec     struct {
		NodeName, RestartPolicy       string
		TerminationGracePeriodSeconds int
		Containers                    []containerObject
		Volumes                       []struct {
			Name                  string
			PersistentVolumeClaim struct{ ClaimName string }
			Projected             struct {
				DefaultMode os.FileMode
				Sources     []struct{ Secret secretSource }
			}
		}
	}
}

type containerObject struct {
	Args []string
	Env  []struct {
		Name      string
		ValueFrom struct {
			FieldRef                      struct{ FieldPath string }
			SecretKeyRef, ConfigMapKeyRef struct{ Name, Key string }
		}
	}
	VolumeMounts []struct{ Name, MountPath string }
	Ports        []struct {
		Name          string
		ContainerPort int
	}
	ReadinessProbe, LivenessProbe httpAction
	Lifecycle                     struct{ PreStop httpAction }
}

type secretSource struct {
	Name  string
	Items []struct{ Key, Path string }
}

// httpAction is a probe or a hook.
type httpAction struct {
	HTTPGet                         struct{ Path, Port string }
	PeriodSeconds, FailureThreshold int
}

// kubeletPod runs a pod as a kubelet would, in its own network namespace and read-only root
// directory. Every image is the embernode under test.
type kubeletPod struct {
	*podObject
	m         *machines
	container *containerObject
	host      int
	root      string
	// power ends when the machine fails, and wanted also when the pod is to be deleted.
	power, wanted context.Context
	// crash ends power for this pod alone, and terminate ends wanted.
	crash, terminate context.CancelFunc
	// sandbox is set once the pod has its files and its network.
	sandbox atomic.Pointer[sandbox]
	// exited is closed when the pod's last process has exited.
	exited chan struct{}
}

// sandbox is what the processes of a pod have in common.
type sandbox struct {
	env []string
	// volume is a directory, and mountPath its place in the pod. Both are empty without a claim.
	volume, mountPath string
}

func newKubeletPod(power context.Context, m *machines, object *podObject) *kubeletPod {
	p := &kubeletPod{
		podObject: object, m: m, container: &object.Spec.Containers[0], host: int(hosts.Add(1)) - 1,
		root: filepath.Join(m.dir, "pods", object.Metadata.UID), exited: make(chan struct{}),
	}
	p.power, p.crash = context.WithCancel(power)
	p.wanted, p.terminate = context.WithCancel(p.power)
	return p
}

func (p *kubeletPod) run() {
	for p.m.isHeld(&p.Metadata) && p.wanted.Err() == nil {
		sleep(p.wanted, 50*time.Millisecond)
	}
	status := 1
	if p.wanted.Err() == nil {
		p.m.check(p.prepare())
		connectHost(p.m.t, p.host)
		for status = p.runContainer(); p.Spec.RestartPolicy == "Always" && p.wanted.Err() == nil; status = p.runContainer() {
			p.reportReady(false)
			if sleep(p.wanted, time.Second); p.wanted.Err() != nil {
				break
			}
		}
		p.m.check(runWithInput("", "ip", "link", "delete", hostName(p.host)))
	}
	close(p.exited)
	phase := "Succeeded"
	if status != 0 {
		phase = "Failed"
	}
	p.report(fmt.Sprintf(`"phase": %q, "conditions": [{"type": "Ready", "status": "False"}],
		"containerStatuses": [{"name": "ember", "state": {"terminated": {"exitCode": %d}}}]`, phase, status))
	if <-p.wanted.Done(); p.power.Err() == nil {
		options := fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID)
		p.m.call("DELETE", p.Metadata.path("pods", p.Metadata.Name), options, nil) // it may be gone
	}
}

// prepare resolves the pod's variables, and writes its root directory.
func (p *kubeletPod) prepare() (err error) {
	s := &sandbox{}
	defer p.sandbox.Store(s)
	for _, dir := range []string{"usr/bin", "etc", "proc", "dns", "data"} {
		err = errors.Join(err, os.MkdirAll(filepath.Join(p.root, dir), 0o755))
	}
	err = errors.Join(err, os.WriteFile(p.root+"/usr/bin/embernode", nil, 0o755), os.Symlink("/dns/hosts", p.root+"/etc/hosts"))
	fields := map[string]string{"metadata.name": p.Metadata.Name, "status.podIP": hostIP(p.host), "spec.nodeName": p.Spec.NodeName}
	for label, value := range p.Metadata.Labels {
		fields["metadata.labels['"+label+"']"] = value
	}
	for _, variable := range p.container.Env {
		value := fields[variable.ValueFrom.FieldRef.FieldPath]
		if from := variable.ValueFrom.SecretKeyRef; from.Name != "" {
			value = p.m.secret(&p.Metadata, from.Name, from.Key)
		} else if from := variable.ValueFrom.ConfigMapKeyRef; from.Name != "" {
			var configMap struct{ Data map[string]string }
			err = errors.Join(err, p.m.call("GET", p.Metadata.path("configmaps", from.Name), "", &configMap))
			value = configMap.Data[from.Key]
		}
		s.env = append(s.env, variable.Name+"="+value)
	}
	mountPaths := map[string]string{}
	for _, mount := range p.container.VolumeMounts {
		mountPaths[mount.Name] = mount.MountPath
	}
	for _, volume := range p.Spec.Volumes {
		if name := volume.PersistentVolumeClaim.ClaimName; name != "" {
			var claim claimObject
			err = errors.Join(err, p.m.call("GET", p.Metadata.path("persistentvolumeclaims", name), "", &claim))
			s.volume, s.mountPath = p.m.volume(claim.Spec.VolumeName), mountPaths[volume.Name]
		}
		for _, source := range volume.Projected.Sources {
			for _, item := range source.Secret.Items {
				content := p.m.secret(&p.Metadata, source.Secret.Name, item.Key)
				path := filepath.Join(p.root, mountPaths[volume.Name], item.Path)
				err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755))
				err = errors.Join(err, os.WriteFile(path, []byte(content), volume.Projected.DefaultMode))
			}
		}
	}
	return err
}

// secret returns a value of a Secret in the namespace of another object.
func (m *machines) secret(beside *metadata, name, key string) string {
	var secret struct{ Data map[string][]byte }
	m.check(m.call("GET", beside.path("secrets", name), "", &secret))
	value, ok := secret.Data[key]
	if !ok {
		m.check(fmt.Errorf("the secret %s has no key %s", name, key))
	}
	return string(value)
}

// enterSandbox is a script that runs embernode with its arguments. The mounts end with the process,
// because ip(8) has given it a mount namespace.
const enterSandbox = `set -e
mount --bind "$ROOT" "$ROOT"; mount -o remount,bind,ro "$ROOT"
mount --rbind /proc "$ROOT/proc"; mount --bind "$DNS" "$ROOT/dns"; mount --bind "$0" "$ROOT/usr/bin/embernode"
[ -z "$VOLUME" ] || mount --bind "$VOLUME" "$ROOT$MOUNT_PATH"
exec chroot "$ROOT" /usr/bin/embernode "$@"`

// command returns a command that runs embernode in the pod, as `kubectl exec` does.
func (p *kubeletPod) command(args ...string) *exec.Cmd {
	s := p.sandbox.Load()
	enter := []string{"netns", "exec", hostName(p.host), "sh", "-c", enterSandbox, os.Getenv(nodeProgram)}
	command := exec.CommandContext(p.power, "ip", slices.Concat(enter, args)...)
	command.Env = append(slices.Clone(s.env),
		"PATH="+os.Getenv("PATH"), "ROOT="+p.root, "DNS="+p.m.dir+"/dns", "VOLUME="+s.volume, "MOUNT_PATH="+s.mountPath)
	return command
}

// runContainer runs the container until it exits or has been stopped, and returns its exit status.
func (p *kubeletPod) runContainer() int {
	args := slices.Clone(p.container.Args)
	for _, variable := range p.sandbox.Load().env {
		name, value, _ := strings.Cut(variable, "=")
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+name+")", value)
		}
	}
	log, err := os.OpenFile(p.root+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return 1
	}
	defer log.Close()
	command := p.command(args...)
	command.Stdout, command.Stderr = log, log
	if command.Start() != nil {
		return 1
	}
	running, exited := context.WithCancel(context.Background())
	go func() {
		command.Wait()
		exited()
	}()
	if p.probe(running); running.Err() == nil && p.power.Err() == nil {
		grace, cancel := context.WithTimeout(running, time.Duration(p.Spec.TerminationGracePeriodSeconds)*time.Second)
		defer cancel()
		p.get(grace, &p.container.Lifecycle.PreStop) // a kubelet goes on if the hook fails
		command.Process.Signal(syscall.SIGTERM)
		<-grace.Done()
		command.Process.Kill()
	}
	<-running.Done()
	return command.ProcessState.ExitCode()
}

// probe reports the pod's readiness while it runs and is wanted. It asks more often than the probe
// says, to save time, but tolerates failures for as long.
func (p *kubeletPod) probe(running context.Context) {
	probe := &p.container.ReadinessProbe
	tolerance := time.Duration(probe.PeriodSeconds*probe.FailureThreshold) * time.Second
	var ready bool
	var lastSuccess time.Time
	for p.reportReady(false); running.Err() == nil && p.wanted.Err() == nil; sleep(p.wanted, 250*time.Millisecond) {
		if p.get(p.wanted, probe) == nil {
			lastSuccess = time.Now()
		}
		if now := time.Since(lastSuccess) < tolerance; now != ready {
			ready = now
			p.reportReady(ready)
		}
	}
}

// get performs a probe or a hook.
func (p *kubeletPod) get(ctx context.Context, action *httpAction) error {
	for _, port := range p.container.Ports {
		if port.Name == action.HTTPGet.Port {
			_, err := p.fetch(ctx, port.ContainerPort, action.HTTPGet.Path)
			return err
		}
	}
	return fmt.Errorf("there is no port %q", action.HTTPGet.Port)
}

// fetch returns the body of a response, and an error unless its status is 200.
func (p *kubeletPod) fetch(ctx context.Context, port int, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("http://%s:%d%s", hostIP(p.host), port, path), nil)
	if err != nil {
		return "", err
	}
	response, err := p.m.client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

func (p *kubeletPod) reportReady(ready bool) {
	p.report(fmt.Sprintf(`"phase": "Running", "podIP": %[1]q, "podIPs": [{"ip": %[1]q}],
		"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]`,
		hostIP(p.host), map[bool]string{true: "True", false: "False"}[ready], time.Now().Format(time.RFC3339)))
}

// report changes fields of the pod's status. That fails if the pod has been deleted by force.
func (p *kubeletPod) report(fields string) {
	if p.power.Err() != nil {
		return
	}
	patch := fmt.Sprintf(`{"metadata": {"uid": %q}, "status": {%s}}`, p.Metadata.UID, fields)
	if err := p.m.call("PATCH", p.Metadata.path("pods", p.Metadata.Name)+"/status", patch, nil); p.wanted.Err() == nil {
		p.m.check(err)
	}
}

func (p *kubeletPod) log() string {
	log, _ := os.ReadFile(p.root + ".log") // the pod may not have started
	return string(log)
}
