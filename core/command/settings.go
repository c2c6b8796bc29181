package command

import "github.com/ember-cluster/ember/core/settings"

// These declarations have moved to package settings.

// Settings are the parameters that CONFIG SET can change.
//
// Deprecated: use settings.Settings.
type Settings = settings.Settings

// ProcessSettings are the settings of the process that runs the node.
//
// Deprecated: use settings.ProcessSettings.
type ProcessSettings = settings.ProcessSettings

// TLSSettings are the settings of the TLS port.
//
// Deprecated: use settings.TLSSettings.
type TLSSettings = settings.TLSSettings

// AnnounceSettings are the addresses that the node announces.
//
// Deprecated: use settings.AnnounceSettings.
type AnnounceSettings = settings.AnnounceSettings

// Parameter is one parameter of the server's configuration.
//
// Deprecated: use settings.Parameter.
type Parameter = settings.Parameter

// OutputClass is a kind of client.
//
// Deprecated: use settings.OutputClass.
type OutputClass = settings.OutputClass

// OutputLimit limits a client's output buffer.
//
// Deprecated: use settings.OutputLimit.
type OutputLimit = settings.OutputLimit

// OutputLimits holds an OutputLimit for each class.
//
// Deprecated: use settings.OutputLimits.
type OutputLimits = settings.OutputLimits

// The kinds of clients.
//
// Deprecated: use those of package settings.
const (
	NormalOutput  = settings.NormalOutput
	ReplicaOutput = settings.ReplicaOutput
	PubSubOutput  = settings.PubSubOutput
)

// DefaultNodeTimeout is the NodeTimeout at which the failure detector's parameters apply unscaled.
//
// Deprecated: use settings.DefaultNodeTimeout.
const DefaultNodeTimeout = settings.DefaultNodeTimeout

// DefaultSettings returns Redis's defaults.
//
// Deprecated: use settings.Default.
func DefaultSettings() Settings { return settings.Default() }
