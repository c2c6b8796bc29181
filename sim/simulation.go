package sim

import "fmt"

// A Simulation packages a protocol with its workload and checks so that it can be run with many
// seeds. Package simtest runs one in a Go test, and package program runs one from the command line.
type Simulation struct {
	// Draw generates the Script for a seed.
	Draw func(seed uint64) Script
	// Run creates a world from config, which contains the Script's seed, executes the Script in it,
	// and returns the world. It reports a wrong outcome with [World.Fail], and returns an error
	// only if the Script cannot be run. Run is called concurrently.
	Run func(config Config, script Script) (*World, error)
}

// Perform calls s.Run with config.Seed set to the Script's seed.
func (s Simulation) Perform(config Config, script Script) (*World, error) {
	config.Seed = script.Seed
	world, err := s.Run(config, script)
	if err != nil {
		return nil, fmt.Errorf("seed %d: %w", script.Seed, err)
	}
	return world, nil
}

// Attempt runs a Script for at most the given number of events, or to the end if that is 0, and
// returns the report. Its signature matches the Run option of package shrink.
func (s Simulation) Attempt(script Script, most uint64) (Report, error) {
	world, err := s.Perform(Config{Until: most}, script)
	if err != nil {
		return Report{}, err
	}
	return world.Report(script.Scenario), nil
}
