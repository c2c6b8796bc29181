// Package daemon runs a server as the only task of a process. It owns all process-wide state:
// signals, GOMAXPROCS, garbage collector tuning, the memory limit, huge pages, systemd
// notification, the pidfile, daemonize, pprof, and the HTTP port with probes and metrics.
//
// Package server reaches these only through server.Options, so a node that is embedded
// in another program changes none of them.
//
// A node uses 3 threads, or up to 4 with TLS or a primary port. The setting io-threads adds more.
package daemon
