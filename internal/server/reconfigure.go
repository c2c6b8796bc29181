package server

import (
	"fmt"
	"math"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/oserror"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
)

// reconfigure takes on settings that a client changes. Either all of them are taken, or none and the error says why.
func (s *Server) reconfigure(changed *settings.Settings) error {
	if most := config.MaxOpenClients(); changed.MaxClients > s.settings.MaxClients && changed.MaxClients > most {
		return command.SettingRefused("maxclients",
			fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", most))
	}
	if loading := s.loop.loading; changed.AppendOnly && loading.unkept && !loading.done {
		return command.SettingRefused("appendonly", "The keys of "+loading.dump+" are being loaded, try again when they are there")
	}
	secrets, err := s.changedSecrets(changed)
	if err != nil {
		return err
	}
	logFile, err := s.changedLog(changed)
	if err != nil {
		return err
	}
	if err := s.reconfigureTLS(changed); err != nil {
		if logFile != nil {
			_ = logFile.Close()
		}
		return err
	}
	s.reconfigureLog(changed, logFile)
	s.loop.configureData(&changed.AppendSettings)
	s.loop.bus.setSecrets(secrets, sealModes[changed.ClusterSecretMode])
	s.settings = *changed
	s.loop.clients.Configure(s.driverOptions())
	return nil
}

// reconfigureTLS reads the certificates again, also if they have the same names: that is how they are renewed. If nothing but the
// files has changed, and they cannot be used, the old ones stay.
func (s *Server) reconfigureTLS(changed *settings.Settings) error {
	gate := s.loop.gate
	if gate == nil {
		return nil
	}
	config, err := tlsConfig(&changed.TLSSettings)
	if err != nil {
		s.log.Warn("TLS cannot be configured so", "error", err)
		if changed.TLSSettings == s.settings.TLSSettings {
			return nil
		}
		return command.SettingRefused("tls-cert-file", "Unable to update TLS configuration. Check server logs.")
	}
	gate.config.Store(config)
	gate.keepAlive.Store(changed.TCPKeepalive * int64(time.Second))
	return nil
}

// usersChanged lets clients of other hosts come, or not, by whether one can now use the node without a password (protected-mode).
func (s *Server) usersChanged(open bool) {
	if s.passwordless != open {
		s.passwordless = open
		s.loop.clients.Configure(s.driverOptions())
	}
}

// changedLog opens the file that changed settings name, also if it is the one that the log goes to. If that cannot be opened anew while
// something else changes, it stays as it is: who has changed that has not asked for the log.
func (s *Server) changedLog(changed *settings.Settings) (*logging.File, error) {
	if s.options.Output == nil {
		if changed.LogFile != s.settings.LogFile {
			return nil, command.SettingRefused("logfile", "an embedded node logs through its host program")
		}
		return nil, nil
	}
	file, err := logging.OpenFile(changed.LogFile)
	before := &s.settings
	if err == nil || changed.LogFile == before.LogFile && *changed != *before {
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

// Options returns the client driver's options under the current settings.
func (s *Server) driverOptions() clientio.Options {
	return clientio.Options{
		MaxClients:   int(min(s.settings.MaxClients, math.MaxInt32)),
		IdleTimeout:  time.Duration(s.settings.Timeout) * time.Second,
		KeepAlive:    time.Duration(s.settings.TCPKeepalive) * time.Second,
		LocalOnly:    s.config.LocalOnly(&s.settings, s.passwordless),
		OutputLimits: s.settings.OutputLimits,
		Throttle:     clientio.DefaultThrottle,
	}
}
