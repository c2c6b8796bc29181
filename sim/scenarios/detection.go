package scenarios

import "github.com/ember-cluster/ember/sim/scenarios/internal/detection"

// detectionScenario reproduces the experiments of the Lifeguard paper. It has no nodes.
var detectionScenario = Scenario{
	Name:    detection.Name,
	Summary: "failure detection only, with slow members: SWIM and Lifeguard compared with published figures",
	Run: func(o Options) (*Outcome, error) {
		result, err := detection.Run(detection.Options{
			Seed: o.Seed, Nodes: o.Nodes, Duration: o.Duration,
			Watch: detection.Watch{Trace: o.Trace, Journal: o.Journal, Progress: o.Progress},
		})
		if err != nil {
			return nil, err
		}
		return &Outcome{Report: result.Report, Setting: result.Setting, Findings: result.Findings}, nil
	},
}
