//go:build !(darwin || freebsd || linux)

package server

import "github.com/ember-cluster/ember/core"

func measureDisk(string) (core.DiskMeasured, bool) { return core.DiskMeasured{}, false }
