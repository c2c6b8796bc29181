// Package embersim has the test that runs the files in examples/sweep as their schedulers would.
package embersim
