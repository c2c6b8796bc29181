//go:build !linux

package postgres

import (
	"errors"
	"time"
)

// A Server exists only on Linux.
type Server struct{ roles []string }

type backend struct {
	id         int
	input      []byte
	inputEnded bool
}

// WriteTemplate returns an error.
func WriteTemplate(_, _ string, _ []string) error { return errors.ErrUnsupported }

// Start returns an error.
func Start(_, _ string, _ uint64, _ time.Duration) (*Server, error) {
	return nil, errors.ErrUnsupported
}

// Close does nothing.
func (*Server) Close() error { return nil }

func (*Server) connect() (*backend, error)   { return nil, errors.ErrUnsupported }
func (*Server) explainCrash(err error) error { return err }
func (*backend) run(order) (turn, error)     { return turn{}, errors.ErrUnsupported }
func (*backend) close()                      {}
