package main

import "github.com/ember-cluster/ember/cmd/embernode/internal/cli"

func main() { cli.Main() }
