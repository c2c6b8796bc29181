package search

import "os"

var (
	_ = os.Getenv("SIM_SEEDS")    // want control
	_ = os.Getenv(seeds.Variable) // want control
	_ = os.Getenv("SIM_BREAK")
)
