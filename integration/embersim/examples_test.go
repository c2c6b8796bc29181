package embersim

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// process is one process of a sharded sweep, as its scheduler starts it.
type process struct {
	environment map[string]string
	command     []string
}

// readExample parses a file of examples/sweep.
func readExample(t *testing.T, name string, into any) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../examples/sweep", name))
	if err != nil {
		t.Fatal(err)
	}
	if into != nil {
		if err := yaml.Unmarshal(text, into); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	return string(text)
}

// kubernetesStarts returns the pods of the example. An indexed job only adds the pod's index to the
// environment.
func kubernetesStarts(t *testing.T) (starts []process) {
	var job struct {
		Spec struct {
			CompletionMode string `yaml:"completionMode"`
			Completions    int    `yaml:"completions"`
			Template       struct {
				Spec struct {
					Containers []struct {
						Image   string   `yaml:"image"`
						Command []string `yaml:"command"`
						Env     []struct{ Name, Value string }
					} `yaml:"containers"`
				} `yaml:"spec"`
			} `yaml:"template"`
		} `yaml:"spec"`
	}
	readExample(t, "kubernetes.yaml", &job)
	if job.Spec.CompletionMode != "Indexed" {
		t.Fatalf("completion mode %q gives pods no index", job.Spec.CompletionMode)
	}
	container := job.Spec.Template.Spec.Containers[0]
	if !strings.Contains(readExample(t, "Dockerfile", nil), " -t "+container.Image+" ") {
		t.Fatalf("nothing builds the image %s", container.Image)
	}
	for index := range job.Spec.Completions {
		environment := map[string]string{"JOB_COMPLETION_INDEX": strconv.Itoa(index)}
		for _, variable := range container.Env {
			environment[variable.Name] = variable.Value
		}
		starts = append(starts, process{environment, container.Command})
	}
	return starts
}

var slurmArray = regexp.MustCompile(`(?m)^#SBATCH --array=(\d+)-(\d+)$`)

// slurmStarts returns the tasks that sbatch creates from the example.
func slurmStarts(t *testing.T) (starts []process) {
	script := readExample(t, "slurm.sbatch", nil)
	array := slurmArray.FindStringSubmatch(script)
	if array == nil {
		t.Fatal("the script is not a job array")
	}
	first, _ := strconv.Atoi(array[1])
	last, _ := strconv.Atoi(array[2])
	_, command, _ := strings.Cut(script, "\nexec ")
	_, exports, _ := strings.Cut(script, "\nexport ")
	exports, _, _ = strings.Cut(exports, "\n")
	for id := first; id <= last; id++ {
		environment := map[string]string{
			"SLURM_ARRAY_TASK_ID": strconv.Itoa(id), "SLURM_ARRAY_TASK_MIN": array[1], "SLURM_ARRAY_TASK_MAX": array[2],
			"SLURM_ARRAY_TASK_COUNT": strconv.Itoa(last - first + 1), "SLURM_ARRAY_TASK_STEP": "1",
		}
		for variable := range strings.FieldsSeq(exports) {
			name, value, _ := strings.Cut(variable, "=")
			environment[name] = value
		}
		starts = append(starts, process{environment, strings.Fields(command)})
	}
	return starts
}

// githubStarts returns the jobs that GitHub creates from the example's matrix.
func githubStarts(t *testing.T) (starts []process) {
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Shard []int } }
			Env      map[string]string
			Steps    []struct{ Run string }
		}
	}
	readExample(t, "github.yaml", &workflow)
	job := workflow.Jobs["sweep"]
	for _, shard := range job.Strategy.Matrix.Shard {
		environment := map[string]string{}
		for name, value := range job.Env {
			environment[name] = strings.ReplaceAll(value, "${{ matrix.shard }}", strconv.Itoa(shard))
		}
		for _, step := range job.Steps {
			if strings.HasPrefix(step.Run, "embersim ") {
				starts = append(starts, process{environment, strings.Fields(step.Run)})
			}
		}
	}
	return starts
}

// gitlabStarts returns the jobs that GitLab creates from the example.
func gitlabStarts(t *testing.T) (starts []process) {
	var pipeline map[string]struct {
		Parallel  int
		Variables map[string]string
		Script    []string
	}
	readExample(t, "gitlab.yaml", &pipeline)
	job := pipeline["sweep"]
	for index := 1; index <= job.Parallel; index++ {
		environment := map[string]string{"CI_NODE_INDEX": strconv.Itoa(index), "CI_NODE_TOTAL": strconv.Itoa(job.Parallel)}
		maps.Copy(environment, job.Variables)
		starts = append(starts, process{environment, strings.Fields(job.Script[0])})
	}
	return starts
}

// prepare sets the variables of one of n processes, and returns its arguments for embersim. It reduces
// the process to one short run, whose results go to a directory.
func (p process) prepare(t *testing.T, n int, directory string) []string {
	for name, value := range p.environment {
		switch {
		case name == "SIM_SAVE":
			value = directory
		case name == "SIM_FOR":
			value = "1ns"
		case name == "SIM_SEEDS" && value != "fresh":
			value = fmt.Sprint("1..", n)
		}
		t.Setenv(name, value)
	}
	_, arguments, _ := strings.Cut(strings.Join(p.command, " "), "embersim ")
	// A fresh seed must not fail this test, so the scenario has no faults.
	return strings.Fields(arguments + " --scenario steady --duration 500ms")
}

// The test starts every process of each example as its scheduler would. The report must pass when
// all have run, and no earlier.
func TestSweepExamplesCoverAllSeeds(t *testing.T) {
	program := filepath.Join(t.TempDir(), "embersim")
	if output, err := exec.Command("go", "build", "-C", "../../cmd/embersim", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	execute := func(args ...string) (code int, out, errors string) {
		var stdout, stderr strings.Builder
		command := exec.Command(program, args...)
		command.Stdout, command.Stderr = &stdout, &stderr
		_ = command.Run() // the code is in ProcessState
		return command.ProcessState.ExitCode(), stdout.String(), stderr.String()
	}
	for name, starts := range map[string][]process{
		"kubernetes": kubernetesStarts(t), "slurm": slurmStarts(t), "github": githubStarts(t), "gitlab": gitlabStarts(t),
	} {
		t.Run(name, func(t *testing.T) {
			if len(starts) < 2 {
				t.Fatalf("the example has %d processes, want at least 2", len(starts))
			}
			directory := t.TempDir()
			for i, s := range starts {
				if code, out, _ := execute("report", directory); code == simcommand.ExitOK {
					t.Fatalf("the report of %d processes passes: %s", i, out)
				}
				if code, out, errors := execute(s.prepare(t, len(starts), directory)...); code != simcommand.ExitOK {
					t.Fatalf("process %d: exit %d, %s%s", i, code, out, errors)
				}
			}
			code, out, errors := execute("report", directory)
			if code != simcommand.ExitOK || !strings.HasPrefix(out, fmt.Sprintf("steady: %d runs: %[1]d ok; ", len(starts))) {
				t.Errorf("report: exit %d, %s%s", code, out, errors)
			}
		})
	}
}
