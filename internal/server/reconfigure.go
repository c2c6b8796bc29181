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

// reconfigure applies the settings changed by CONFIG SET. It applies all of them, or none and
// returns an error.
func (s *Server) reconfigure(changed *settings.Settings) error {
	if most := config.MaxOpenClients(); changed.MaxClients > s.settings.MaxClients && changed.MaxClients > most {
		return command.SettingRefused("maxclients",
			fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", most))
	}
	if loader := s.loop.loader; changed.AppendOnly && loader.unlogged && !loader.done {
		return command.SettingRefused("appendonly", loader.sources.dump+" is still being loaded, try again later")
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

// reconfigureTLS reloads the certificates even if the file names are the same, because that is how
// they are renewed. If the TLS settings are unchanged and the files are unusable, the old
// certificates stay in use.
func (s *Server) reconfigureTLS(changed *settings.Settings) error {
	proxy := s.loop.proxy
	if proxy == nil {
		return nil
	}
	config, err := tlsConfig(&changed.TLSSettings)
	if err != nil {
		s.log.Warn("cannot apply the TLS configuration", "error", err)
		if changed.TLSSettings == s.settings.TLSSettings {
			return nil
		}
		return command.SettingRefused("tls-cert-file", "Unable to update TLS configuration. Check server logs.")
	}
	proxy.config.Store(config)
	proxy.keepAlive.Store(changed.TCPKeepalive * int64(time.Second))
	return nil
}

// usersChanged updates protected mode. open is true if the default user needs no password.
func (s *Server) usersChanged(open bool) {
	if s.passwordless != open {
		s.passwordless = open
		s.loop.clients.Configure(s.driverOptions())
	}
}

// changedLog opens the configured log file, even if it is the current one. If reopening the current
// file fails while other settings change, it keeps the old file, because the client did not ask to
// change the log.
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

// driverOptions returns the client driver's options under the current settings.
func (s *Server) driverOptions() clientio.Options {
	return clientio.Options{
		MaxClients:   int(min(s.settings.MaxClients, math.MaxInt32)),
		IdleTimeout:  time.Duration(s.settings.Timeout) * time.Second,
		KeepAlive:    time.Duration(s.settings.TCPKeepalive) * time.Second,
		LocalOnly:    s.config.LocalOnly(&s.settings, s.passwordless),
		OutputLimits: s.settings.OutputLimits,
		Throttle:     clientio.DefaultThrottle,
		Coalesce:     s.config.CoalesceInput == "yes",
	}
}
