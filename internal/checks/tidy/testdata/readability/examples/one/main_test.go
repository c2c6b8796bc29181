package main

import (
	_ "m/core/random" // want tier
	_ "m/sim"
	_ "m/sim/sweep" // want tier
)
