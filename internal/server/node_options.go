package server

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/server/config"
)

// noPort stands for a port that is not open, because a node's entry in the configuration needs
// both.
const noPort = 1

// nodeOptions returns the node's options, given the ports that it listens on.
func (s *Server) nodeOptions(clientPort, busPort uint16) core.Options {
	c, host := s.config, &s.options.Host
	options := core.DefaultOptions()
	options.Announce = c.Announce(cmp.Or(clientPort, noPort), cmp.Or(busPort, noPort))
	if options.Announce.Host == "" && s.takeOver.Waits {
		options.Announce.Host = s.takeOver.LocalAddress()
	}
	if s.takeOver.Waits {
		options.AwaitsReplicas, options.Listed = s.takeOver.awaitsReplicas, s.takeOver.Layout.Slotless
	}
	options.NoClientPort, options.NoBus = clientPort == 0, busPort == 0
	options.SeedPeers, options.ClusterInit = c.SeedPeers.Addresses(), s.clusterInit()
	if options.ClusterInit != nil {
		options.ClusterInit.LoadedDump = func() bool { return s.loop.loader.dump != "" || s.loop.loader.onlyDump.Load() }
	}
	options.Databases, options.Standby = c.Databases(), c.IsStandby()
	options.SentinelPort, options.TLSSentinelPort = uint16(c.SentinelPort), uint16(c.TLSSentinelPort)
	options.Placement, options.NoClusterHint = c.Placement(), s.directory.NoClusterHint(s.options.NoClusterHint)
	if s.directory.HasFounderFile {
		options.NoClusterHint = "" // the node is about to take the slots
	}
	if c.IsStandby() {
		options.NoClusterHint = s.standbyHint()
	}
	options.RedirectsScripts = c.HasRedisName()
	options.KeepsSoleVote = c.KeepsSoleVote == "yes"
	options.Settings = &s.settings
	if c.Names.Any() {
		options.Names = &c.Names
	}
	options.RequireFullCoverage = s.settings.FullCoverage
	options.AllowReadsWhenDown = s.settings.ReadsWhenDown
	options.Limits.QueryBuffer = int(min(s.settings.QueryBuffer, math.MaxInt))
	options.Limits.QueryBuffers = max(options.Limits.QueryBuffers, options.Limits.QueryBuffer)
	options.Limits.Unpersisted = host.QueueLimit
	options.Replication = c.Replication()
	options.Replication.Lag = cmp.Or(host.LagLimit, options.Replication.Lag)
	options.Random = random.New(entropy())
	options.Users, options.Statistics = s.users, s.statistics
	options.Secret = func(secret []byte) { rand.Read(secret) } // never fails
	options.Parameters = c.Parameters(clientPort, busPort)
	options.Process = processOptions(c)
	options.Process.SystemMemory, options.MemoryLimit = host.SystemMemory, host.MemoryLimit
	options.News, options.ShareOffsets, options.ShareClocks = true, true, true
	options.Allocated, options.PurgeMemory = host.Allocated, host.PurgeMemory
	options.CollectGarbage, options.MeasureResident = host.CollectGarbage, host.MeasureResident
	began := time.Now()
	options.Elapsed = func() time.Duration { return time.Since(began) }
	options.StepBudget = slowIteration
	options.DelaySince = func(from time.Duration) time.Duration { return s.loop.delay.since(from) }
	return options
}

// processOptions returns the facts about the process that INFO shows.
func processOptions(c *config.Config) core.ProcessInfo {
	executable, _ := os.Executable() // informational only
	return core.ProcessInfo{
		ID: os.Getpid(), Version: core.Version, Executable: executable, ConfigFile: c.ConfigFile,
		OS: systemName(), Architecture: runtime.GOARCH, MemoryUsed: memoryUsed,
	}
}

// memoryUsed returns the memory that the Go runtime has mapped and not released.
func memoryUsed() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}

// entropy returns 64 random bits from the operating system.
func entropy() uint64 {
	var seed [8]byte
	rand.Read(seed[:]) // never fails
	return binary.LittleEndian.Uint64(seed[:])
}
