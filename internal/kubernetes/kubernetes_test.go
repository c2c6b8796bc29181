// Package kubernetes checks the Helm chart against the API types of Kubernetes. It is a separate
// module, so that Ember does not depend on them. The tests need helm in the PATH.
package kubernetes

import (
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// release is a rendered chart.
type release struct {
	nodes    apps.StatefulSet
	budget   policy.PodDisruptionBudget
	services []*core.Service
	secret   *core.Secret
}

func helm(flags ...string) ([]byte, error) {
	return exec.Command("helm", append([]string{"template", "demo", "../../deploy/helm/ember"}, flags...)...).CombinedOutput()
}

// render decodes each object as the API server does under strict field validation.
func render(t *testing.T, flags ...string) *release {
	t.Helper()
	output, err := helm(append(flags, "--set=image=ember:1")...)
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	r := &release{}
	for document := range strings.SplitSeq(string(output), "\n---\n") {
		var kind meta.TypeMeta
		if err := yaml.Unmarshal([]byte(document), &kind); err != nil {
			t.Fatal(err)
		}
		var object any
		switch kind.APIVersion + " " + kind.Kind {
		case "apps/v1 StatefulSet":
			object = &r.nodes
		case "policy/v1 PodDisruptionBudget":
			object = &r.budget
		case "v1 Service":
			r.services = append(r.services, &core.Service{})
			object = r.services[len(r.services)-1]
		case "v1 Secret":
			r.secret = &core.Secret{}
			object = r.secret
		default:
			t.Fatalf("unexpected object:\n%s", document)
		}
		text, err := yaml.YAMLToJSONStrict([]byte(document))
		if err != nil {
			t.Fatal(err)
		}
		if mistakes, err := json.UnmarshalStrict(text, object); err != nil || len(mistakes) > 0 {
			t.Fatalf("%s: %v %v", kind.Kind, err, mistakes)
		}
	}
	return r
}

func TestObjectsReferToEachOther(t *testing.T) {
	r := render(t)
	pod := &r.nodes.Spec.Template
	selectors := []map[string]string{r.nodes.Spec.Selector.MatchLabels, r.budget.Spec.Selector.MatchLabels}
	for _, service := range r.services {
		selectors = append(selectors, service.Spec.Selector)
		for _, port := range service.Spec.Ports {
			if !slices.ContainsFunc(pod.Spec.Containers[0].Ports, func(p core.ContainerPort) bool { return p.Name == port.TargetPort.StrVal }) {
				t.Errorf("the pod has no port %v", port.TargetPort)
			}
		}
	}
	for _, selector := range selectors {
		if len(selector) == 0 || !reflect.DeepEqual(selector, selectors[0]) {
			t.Errorf("the selectors differ: %v", selectors)
		}
	}
	for name, value := range selectors[0] {
		if pod.Labels[name] != value {
			t.Errorf("the pod lacks the label %s=%s", name, value)
		}
	}
	// Without these, the nodes would wait for each other to become ready.
	if r.nodes.Spec.PodManagementPolicy != apps.ParallelPodManagement || !slices.ContainsFunc(r.services, func(s *core.Service) bool {
		return s.Name == r.nodes.Spec.ServiceName && s.Spec.ClusterIP == core.ClusterIPNone && s.Spec.PublishNotReadyAddresses
	}) {
		t.Error("the pods do not start together, or have no names until they are ready")
	}
	if name := pod.Spec.Volumes[0].Secret.SecretName; name != r.secret.Name {
		t.Errorf("the pod mounts the secret %s, not %s", name, r.secret.Name)
	}
}

func TestValues(t *testing.T) {
	r := render(t, "--set=shards=2,replicas=2,spares=1,failureDomain=zone,antiAffinity=required,existingSecret=mine,storage.className=fast",
		`--set-json=settings={"maxmemory":1000000000,"appendonly":false,"save":"60 1"},tolerations=[{"operator":"Exists"}],imagePullSecrets=[{"name":"a"}]`)
	pod := &r.nodes.Spec.Template.Spec
	if *r.nodes.Spec.Replicas != 7 || r.secret != nil || pod.Volumes[0].Secret.SecretName != "mine" ||
		len(pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) != 1 {
		t.Errorf("the values have no effect: %+v", r)
	}
	for _, want := range []string{"--cluster-shards=2", "--maxmemory=1000000000", "--appendonly=no", "--save=60 1"} {
		if !slices.Contains(pod.Containers[0].Args, want) {
			t.Errorf("no %s in %q", want, pod.Containers[0].Args)
		}
	}
	for _, wrong := range []string{"image=", "image=a,shards=0", "image=a,shard=4", "image=a,failureDomain=rack"} {
		if _, err := helm("--set=" + wrong); err == nil {
			t.Errorf("the chart accepts %s", wrong)
		}
	}
}
