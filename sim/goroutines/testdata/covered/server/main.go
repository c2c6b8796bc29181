// Server is the program whose coverage a test measures.
package main

import "github.com/ember-cluster/ember/sim/goroutines/testdata/covered"

func main() { covered.Serve() }
