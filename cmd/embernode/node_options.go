package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
)

// nodeOptions are the options of the node. The ports that it listens on are known by now.
func (c *commandLine) nodeOptions(clientPort, busPort uint16) core.Options {
	options := core.DefaultOptions()
	options.Announce = c.announce(clientPort, busPort)
	options.SeedPeers, options.ClusterInit = c.SeedPeers.addresses(), c.clusterInit()
	options.Settings = &c.changeable
	if c.names.Any() {
		options.Names = &c.names
	}
	options.RequireFullCoverage = c.changeable.FullCoverage
	options.AllowReadsWhenDown = c.changeable.ReadsWhenDown
	options.Limits.QueryBuffer = int(min(c.changeable.QueryBuffer, math.MaxInt))
	options.Limits.QueryBuffers = max(options.Limits.QueryBuffers, options.Limits.QueryBuffer)
	options.Replication = c.replication()
	options.Random = random.New(entropy())
	options.Users = c.users
	options.Secret = func(secret []byte) { rand.Read(secret) } // never fails
	options.Parameters = c.configParameters(clientPort, busPort)
	options.Process = c.process()
	room := findMemoryRoom()
	options.Process.SystemMemory, options.MemoryLimit = room.total(), room.forData()
	options.News = true
	options.System = systemStart()
	if c.DisableTHP == "no" {
		options.Allocated = newHugePages().advise
	}
	began := time.Now()
	options.Elapsed = func() time.Duration { return time.Since(began) }
	return options
}

// replication is how the copies of a shard are kept the same.
func (c *commandLine) replication() replication.Options {
	options := replication.DefaultOptions()
	options.Lease, options.Grace = time.Duration(c.Lease)*time.Millisecond, time.Duration(c.Grace)*time.Millisecond
	options.Drift = int64(c.ClockDrift)
	return options
}

// announce is what others are told, unless the settings say otherwise. A node that listens on one address is found there; one that listens on all of them
// cannot know which of them the others see, unless by the peers that it is to join.
func (c *commandLine) announce(clientPort, busPort uint16) core.Announce {
	a := core.Announce{
		Zone: string(c.AvailabilityZone), ClientPort: clientPort, BusPort: busPort, TLSPort: uint16(c.TLSPort),
	}
	if first := c.Bind[0].address; !first.IsUnspecified() {
		a.Host = first.WithZone("").String()
	}
	if a.Host == "" {
		a.Host = c.SeedPeers.seenFrom()
	}
	return a
}

// process is what INFO says of the process.
func (c *commandLine) process() core.ProcessInfo {
	executable, _ := os.Executable() // shown to people only
	return core.ProcessInfo{
		ID: os.Getpid(), Version: core.Version, Executable: executable, ConfigFile: c.ConfigFile,
		OS: systemName(), Architecture: runtime.GOARCH, MemoryUsed: memoryUsed,
	}
}

// memoryUsed is what Go's runtime has of the system's memory and has not given back.
func memoryUsed() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}

// configParameters is what CONFIG GET shows of our own parameters.
func (c *commandLine) configParameters(clientPort, busPort uint16) []settings.Parameter {
	var all []settings.Parameter
	for _, p := range c.parameters {
		value := p.value()
		switch p.name {
		case "port":
			value = fmt.Sprint(clientPort)
		case "cluster-port":
			value = fmt.Sprint(busPort)
		}
		all = append(all, settings.Parameter{Name: p.name, Value: value})
	}
	slices.SortFunc(all, func(a, b settings.Parameter) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// entropy draws 64 bits from the operating system.
func entropy() uint64 {
	var seed [8]byte
	rand.Read(seed[:]) // never fails
	return binary.LittleEndian.Uint64(seed[:])
}
