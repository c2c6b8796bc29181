package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// simulatorCase returns the embersim run for one seed of a scenario.
func simulatorCase(seed uint64, scenario string, more []string) runSpec {
	arguments := append([]string{"run", "--seed", strconv.FormatUint(seed, 10), "--scenario", scenario, "--json"}, more...)
	return runSpec{
		name:      "seed " + strconv.FormatUint(seed, 10),
		arguments: arguments,
		traced: func(file string) []string {
			return append([]string{arguments[0], "--trace", file}, arguments[1:]...)
		},
	}
}

// simulatorOutcome parses the output of "embersim run --json", leaving out the wall time.
func simulatorOutcome(stdout []byte) (outcome, error) {
	var report struct {
		Hash       json.RawMessage `json:"hash"`
		Verdict    json.RawMessage `json:"verdict"`
		Virtual    json.RawMessage `json:"virtual_ns"`
		Events     json.RawMessage `json:"events"`
		Operations json.RawMessage `json:"operations"`
		Redirects  json.RawMessage `json:"redirects"`
		Faults     json.RawMessage `json:"faults"`
	}
	if err := json.Unmarshal(stdout, &report); err != nil {
		return outcome{}, fmt.Errorf("the output is not a report: %w: %.200q", err, stdout)
	}
	hash := string(bytes.Trim(report.Hash, `"`))
	if hash == "" {
		return outcome{}, errors.New("the report has no hash")
	}
	report.Hash = nil
	rest, err := json.Marshal(report)
	if err != nil {
		return outcome{}, err
	}
	return outcome{hash: hash, rest: string(rest)}, nil
}
