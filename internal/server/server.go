package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
)

// Server is a node with its disk and its ports.
type Server struct {
	// config is the configuration at the start.
	config  *config.Config
	options Options
	// settings are the current values of what CONFIG SET can change. They belong to the loop.
	settings settings.Settings
	// users is the access control list, which the node modifies. It belongs to the loop.
	users *acl.List
	// passwordless is set while the default user needs no password. It belongs to the loop.
	passwordless bool

	// firstBoot is set unless the node has restarted within the process.
	firstBoot bool
	// bootIDFile identifies the boot of the operating system. Tests replace it.
	bootIDFile string
	// measureDisk is the function of that name. Tests replace it.
	measureDisk diskMeasure

	loop *loop
	// log writes to options.Log through limiter.
	log     *slog.Logger
	limiter *logging.Limiter
	// reloadSeconds is tls-auto-reload-interval, for the goroutine that waits for it.
	reloadSeconds atomic.Int64
	certificates  certificateWatch
	// clientPort and busPort are the ports that the server listens on.
	clientPort, busPort uint16
	directory           nodeDirectory
	// saving waits for the goroutines that write dumps.
	saving sync.WaitGroup
	// statistics are the node's command statistics. They and readiness belong to the loop.
	statistics *command.Statistics
	readiness  readinessCheck
}

// Open recovers the node from its directory and opens its ports. After an error, which is one
// line, nothing is left open. Otherwise the caller must call Run.
func Open(c *config.Config, options Options) (*Server, error) {
	s := newServer(c, options)
	s.firstBoot = true
	if err := s.open(); err != nil {
		return nil, err
	}
	return s, nil
}

func newServer(c *config.Config, options Options) *Server {
	limiter := logging.NewLimiter(options.Log.Handler())
	users := c.NewUsers()
	return &Server{
		config: c, options: options, settings: c.Settings, users: users, passwordless: users.Default().AnyPassword(),
		log: slog.New(limiter), limiter: limiter, statistics: command.NewStatistics(), bootIDFile: linuxBootIDFile,
		measureDisk: measureDisk,
	}
}

// Run serves until ctx ends, a client sends SHUTDOWN or a fatal error occurs. It then closes
// everything that Open has opened. If the directory turns out to be an older copy, Run starts the
// node once more, with a new boot number.
func (s *Server) Run(ctx context.Context) error {
	err := s.serve(ctx, true)
	if !errors.Is(err, core.ErrBootReused) {
		return err
	}
	s.log.Warn("restarting with a new boot number: the other members of the shard may have newer data", "reason", err)
	next := newServer(s.config, s.options)
	next.settings, next.users, next.passwordless = s.settings, s.users, s.passwordless
	if err := next.open(); err != nil {
		s.announceStopped()
		return err
	}
	return next.serve(ctx, false)
}

// serve runs one boot of the node. It shuts down cleanly when stop ends. If mayRestart is set,
// core.ErrBootReused is not reported as a stop, because Run then starts the next boot.
func (s *Server) serve(stop context.Context, mayRestart bool) error {
	defer s.limiter.Close()
	unregister := context.AfterFunc(stop, s.loop.stop)
	defer unregister()

	// Background goroutines run until the loop has ended, which may be long after stop.
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	var background sync.WaitGroup
	s.loop.released = make(chan struct{}, 1)
	s.loop.onBootDurable = func() {
		background.Go(func() { s.watchBus(ctx) })
		background.Go(func() { s.watchDiskSpace(ctx) })
		background.Go(func() { s.reloadCertificates(ctx) })
		if watch := s.options.Host.WatchMemory; watch != nil {
			background.Go(func() { watch(ctx, s.loop.heldMemory) })
		}
	}
	s.loop.call = func(call *core.Call) {
		var secure *tls.Config
		if s.settings.BusTLS { // as in Redis, tls-replication does not apply to MIGRATE
			secure = s.loop.bus.clientTLS()
		}
		background.Go(func() {
			answer := callServer(ctx, call, secure)
			s.loop.mail.post(func() { s.loop.step(answer) })
		})
	}
	listening := sync.OnceFunc(func() {
		s.announceListening()
		resolver := s.newSeedResolver()
		background.Go(func() { resolver.run(ctx) })
	})
	s.loop.checkStart = func() bool {
		listening()
		if !s.ready() {
			return false
		}
		s.announceServing()
		return true
	}
	if hook := s.options.Hooks.Loading; hook != nil {
		s.loop.loader.progress = hook
	}
	s.readiness.stop = stop.Done()
	detach := s.options.Inspector.attach(s)
	err := s.loop.run()
	detach()
	if err == nil {
		err = s.checkDuplicate()
	}
	cancel()
	background.Wait()
	s.saving.Wait()
	if !mayRestart || !errors.Is(err, core.ErrBootReused) {
		s.announceStopped()
	}
	return cmp.Or(err, s.close())
}

func (s *Server) announceStopped() {
	if hook := s.options.Hooks.Stopped; hook != nil {
		hook()
	}
}

// close closes the logs and unlocks the directory.
func (s *Server) close() error {
	return errors.Join(s.loop.logs[core.NodeLog].Close(), s.loop.logs[core.DataLog].Close(), s.directory.Close())
}
