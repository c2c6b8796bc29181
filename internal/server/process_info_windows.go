package server

import (
	"runtime"

	"github.com/ember-cluster/ember/core/store/command"
)

func systemName() string { return runtime.GOOS }

func cpuFields() []command.Field { return nil }
