package config

import (
	"encoding"
	"fmt"
	"reflect"
)

// Flags holds the settings that can only be set at startup. Each tag names an entry in
// core/store/settings/table.go, which has the default and the description. A field is a string, or has an
// UnmarshalText method that validates it. CONFIG GET reports it as fmt.Sprint formats it.
type Flags struct {
	Port            PortNumber `setting:"port"`
	Bind            BindList   `setting:"bind"`
	TCPBacklog      count      `setting:"tcp-backlog"`
	UnixSocket      string     `setting:"unixsocket"`
	UnixSocketPerm  permission `setting:"unixsocketperm"`
	UnixSocketGroup string     `setting:"unixsocketgroup"`
	TLSPort         PortNumber `setting:"tls-port"`
	AccessFile      string     `setting:"aclfile"`
	Dir             string     `setting:"dir"`
	ReplaceOriginal yesNo      `setting:"replace-original"`
	SkipModuleKeys  yesNo      `setting:"rdb-skip-module-keys"`

	ClusterPort      PortNumber   `setting:"cluster-port"`
	ClusterInit      toggle       `setting:"cluster-init"`
	KeepsSoleVote    yesNo        `setting:"shutdown-keeps-sole-vote"`
	SeedPeers        seedPeers    `setting:"seed-peers"`
	AvailabilityZone zoneName     `setting:"availability-zone"`
	Shards           shardCount   `setting:"cluster-shards"`
	Replicas         replicaCount `setting:"cluster-replicas"`
	Voters           voterCount   `setting:"cluster-voters"`
	Lease            count        `setting:"lease"`
	Grace            count        `setting:"grace"`
	ClockDrift       ppm          `setting:"clock-drift-bound"`

	Standalone      toggle     `setting:"standalone"`
	PrimaryPort     PortNumber `setting:"primary-port"`
	TLSPrimaryPort  PortNumber `setting:"tls-primary-port"`
	SentinelPort    PortNumber `setting:"sentinel-port"`
	TLSSentinelPort PortNumber `setting:"tls-sentinel-port"`

	Loop          LoopKind     `setting:"loop"`
	CoalesceInput yesNo        `setting:"coalesce-input"`
	IOThreads     threadCount  `setting:"io-threads"`
	DisableTHP    yesNo        `setting:"disable-thp"`
	Daemonize     yesNo        `setting:"daemonize"`
	PidFile       string       `setting:"pidfile"`
	Supervised    Supervised   `setting:"supervised"`
	Pprof         LoopbackAddr `setting:"pprof"`

	HTTPAddress ListenAddr `setting:"http-address"`
}

func (f *Flags) field(name string) reflect.Value {
	for field, value := range reflect.ValueOf(f).Elem().Fields() {
		if field.Tag.Get("setting") == name {
			return value
		}
	}
	panic("config: Flags has no field for the setting " + name)
}

func (f *Flags) get(name string) string { return fmt.Sprint(f.field(name).Interface()) }

func (f *Flags) set(name, value string) error {
	field := f.field(name)
	if parser, ok := field.Addr().Interface().(encoding.TextUnmarshaler); ok {
		return parser.UnmarshalText([]byte(value))
	}
	field.SetString(value)
	return nil
}
