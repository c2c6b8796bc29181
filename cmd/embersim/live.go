package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// mostSlotsKeyByKey limits a move of that kind, because each slot takes several commands.
const mostSlotsKeyByKey = 100

// PrepareLive implements simcommand.Mover. The host for the moves is an operator. It also removes the
// clients' CLIENT PAUSE, so that each outage is the user's doing.
func (protocol) PrepareLive(script sim.Script, isExact bool) (sim.Script, time.Duration) {
	config, plan, err := cluster.FromScript(script)
	if err != nil || isExact { // the run reports the error
		return script, config.Chaos
	}
	plan.Inputs = slices.DeleteFunc(slices.Clone(plan.Inputs), func(in sim.Input) bool {
		return len(in.Args) > 1 && in.Args[0] == "CLIENT" && in.Args[1] == "PAUSE"
	})
	config.Operators = max(config.Operators, 1)
	trial, err := cluster.New(config, plan)
	if err != nil { // some scenarios allow no operator
		return script, config.Chaos
	}
	trial.End()
	prepared, _ := cluster.NewScript(script.Scenario, config, plan) // New has validated both
	return prepared, config.Chaos
}

// Move implements simcommand.Mover.
func (protocol) Move(script sim.Script, move simcommand.Move) (inputs []sim.Input, err error) {
	config, _, err := cluster.FromScript(script)
	switch {
	case err != nil:
		return nil, err
	case config.Operators == 0:
		return nil, errors.New("this run has no operator to move slots: start it without planned faults, or choose another scenario")
	case move.First < 0 || move.Last < move.First || move.Last >= cluster.Space().Size:
		return nil, fmt.Errorf("the slots must be from 0 to %d, with the lower one first", cluster.Space().Size-1)
	case move.KeyByKey && move.Last-move.First >= mostSlotsKeyByKey:
		return nil, fmt.Errorf("move at most %d slots key by key", mostSlotsKeyByKey)
	}
	operator := config.OperatorNames()[config.Operators-1]
	send := func(args ...string) { inputs = append(inputs, sim.Input{Host: operator, Args: args}) }
	if !move.KeyByKey {
		first, last := strconv.Itoa(move.First), strconv.Itoa(move.Last)
		send("owner-"+first, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", "#"+move.To)
		return inputs, nil
	}
	const batch, timeout = "10", "1000"
	for number := move.First; number <= move.Last; number++ { // as redis-cli --cluster reshard does
		slot := strconv.Itoa(number)
		owner := "owner-" + slot
		send(move.To, "CLUSTER", "SETSLOT", slot, "IMPORTING", "#"+owner)
		send(owner, "CLUSTER", "SETSLOT", slot, "MIGRATING", "#"+move.To)
		send(owner, "MOVEKEYS", slot, "@"+move.To, batch, timeout)
		send(move.To, "CLUSTER", "SETSLOT", slot, "NODE", "#"+move.To)
	}
	return inputs, nil
}
