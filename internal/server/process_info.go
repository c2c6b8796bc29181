package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
)

// processInfo returns the fields of an INFO section that only the process knows. It must run on the
// loop's thread.
func (s *Server) processInfo(section string) []command.Field {
	switch section {
	case "server":
		return append([]command.Field{
			{Name: "multiplexing_api", Value: string(s.config.Loop)}, {Name: "monotonic_clock", Value: "go"},
			{Name: "process_supervised", Value: cmp.Or(s.options.Host.Supervisor, "no")},
			{Name: "availability_zone", Value: string(s.config.AvailabilityZone)},
		}, append(s.readinessFields(), s.certificates.fields(time.Now())...)...)
	case "persistence":
		return slices.Concat(s.loop.logs[core.DataLog].Info(), s.diskFields(), s.unloadedDumpFields())
	case "cpu":
		return append(cpuFields(), s.loop.delay.fields()...)
	}
	return nil
}
