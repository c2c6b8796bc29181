package server

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/oserror"
)

// reconfigure applies the settings changed by CONFIG SET. It applies all of them, or none and
// returns an error.
func (s *Server) reconfigure(changed *settings.Settings) error {
	if most := config.MaxOpenClients(); changed.MaxClients > s.settings.MaxClients && changed.MaxClients > most {
		return command.SettingRefused("maxclients",
			fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", most))
	}
	if loader := s.loop.loader; changed.AppendOnly && loader.unlogged && !loader.done {
		return command.SettingRefused("appendonly", loader.plan.Dump+" is still being loaded, try again later")
	}
	if changed.AppendOnly && s.directory.InMemory {
		return command.SettingRefused("appendonly", "this node has started without a writable directory")
	}
	if s.config.HasPrimaryPort() && !busAuthenticated(s.config.Bind, changed) {
		name := "cluster-secret-mode"
		if changed.BusTLSMode != s.settings.BusTLSMode {
			name = "tls-cluster-mode"
		}
		return command.SettingRefused(name, errOpenBus.Error())
	}
	secrets, err := s.changedSecrets(changed)
	if err != nil {
		return err
	}
	logFile, err := s.changedLog(changed)
	if err != nil {
		return err
	}
	if err = s.rebind(changed); err == nil {
		if err = s.reconfigureTLS(changed); err != nil && changed.Bind != s.settings.Bind {
			s.restoreListeners()
		}
	}
	if err != nil {
		if logFile != nil {
			_ = logFile.Close()
		}
		return err
	}
	s.reconfigureLog(changed, logFile)
	s.loop.configureData(&changed.AppendSettings)
	s.loop.bus.setSecrets(secrets, sealModes[changed.ClusterSecretMode])
	s.loop.bus.configureTunnels(changed)
	turnedOn := changed.AppendOnly && !s.settings.AppendOnly
	s.settings = *changed
	s.dumpPath.Store(new(s.directory.DumpPath()))
	if turnedOn && s.loop.loader.done && s.directory.CameFromRedis() {
		s.adoptRedisFiles() // Redis's manual ends a restore with this setting
	}
	for _, name := range []string{"appendonly", "save"} {
		if asksFor(changed, name) && !slices.Contains(s.explicit, name) {
			s.explicit = append(s.explicit, name)
		}
	}
	s.configurePrimaryPort(s.loop.primary)
	s.loop.clients.Configure(s.driverOptions())
	return nil
}

// asksFor reports whether CONFIG SET has named a parameter that begins with prefix, even if its
// value stays the same.
func asksFor(changed *settings.Settings, prefix string) bool {
	return strings.Contains(" "+changed.LastSet, " "+prefix)
}

// usersChanged updates protected mode. open is true if the default user needs no password.
func (s *Server) usersChanged(open bool) {
	if s.passwordless != open {
		s.passwordless = open
		s.loop.clients.Configure(s.driverOptions())
	}
}

// changedLog opens the configured log file, even if it is the current one. If that fails and the
// client has not named logfile, it keeps the old file.
func (s *Server) changedLog(changed *settings.Settings) (*logging.File, error) {
	if s.options.Output == nil {
		if changed.LogFile != s.settings.LogFile {
			return nil, command.SettingRefused("logfile", "an embedded node logs through its host program")
		}
		return nil, nil
	}
	file, err := logging.OpenFile(changed.LogFile)
	if err == nil || !asksFor(changed, "logfile") {
		return file, nil
	}
	return nil, command.SettingRefused("logfile", "Can't open the log file: "+oserror.Reason(err))
}

// reconfigureLog applies the changed settings to the log, with the file that changedLog has opened.
func (s *Server) reconfigureLog(changed *settings.Settings, file *logging.File) {
	if s.options.Output == nil {
		return
	}
	s.options.Output.Configure(changed.LogLevel, changed.LogFormat)
	if file != nil || changed.LogFile == "" {
		s.options.Output.SetFile(file)
	}
}

// driverOptions returns the client driver's options under the current settings.
func (s *Server) driverOptions() clientio.Options {
	return clientio.Options{
		MaxClients:   int(min(s.settings.MaxClients, math.MaxInt32)),
		MaxSockets:   config.MaxOpenClients(),
		IdleTimeout:  time.Duration(s.settings.Timeout) * time.Second,
		KeepAlive:    time.Duration(s.settings.TCPKeepalive) * time.Second,
		LocalOnly:    s.isProtected(),
		OutputLimits: s.settings.OutputLimits,
		Throttle:     clientio.DefaultThrottle,
		Coalesce:     s.config.CoalesceInput == "yes",
	}
}
