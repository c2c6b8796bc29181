//go:build !unix

package udp

import "errors"

// tryWrite writes nothing, so all bytes go through the stream's queue.
func (s *netSocket) tryWrite([]byte) int { return 0 }

var errNoPoller = errors.New("this system does not support Options.Poller")

func (b *Bus) newPolledSocket(*netSocket) (socket, error) { return nil, errNoPoller }

func (b *Bus) newPolledTLSSocket(*tlsSocket) (socket, error) { return nil, errNoPoller }
