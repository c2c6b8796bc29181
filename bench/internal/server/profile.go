package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// WriteProfile writes a pprof profile of the given duration. name is "profile" for CPU or "allocs"
// for allocations.
func (s *Server) WriteProfile(ctx context.Context, name string, duration time.Duration, out io.Writer) error {
	body, err := s.get(ctx, "/debug/pprof/"+name+"?seconds="+strconv.Itoa(int(duration/time.Second)))
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.Copy(out, body)
	return err
}

// get sends a request to the node's pprof port. The caller closes the body.
func (s *Server) get(ctx context.Context, path string) (io.ReadCloser, error) {
	if s.profiles == 0 {
		return nil, errNoProfiles
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address(s.profiles)+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("%s: %s", path, response.Status), response.Body.Close())
	}
	return response.Body, nil
}

var errNoProfiles = errors.New("only embernode offers profiles")
