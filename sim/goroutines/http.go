package goroutines

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"
)

// HTTP sends a request with a timeout of two seconds, and returns the body of the reply. It is
// meant for the calls of a workload such as [Test.UseWrites]. The status 404 for a GET is a missing
// key, so it gives "". Any other status outside 200 to 299 is an error. The error for a refused
// connection wraps [ErrRefused].
func HTTP(method, url, body string) (string, error) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	redirected := false
	client := http.Client{Timeout: 2 * time.Second, CheckRedirect: func(_ *http.Request, earlier []*http.Request) error {
		if redirected = true; len(earlier) >= 10 {
			return errors.New("too many redirects")
		}
		return nil
	}}
	response, err := client.Do(request)
	if errors.Is(err, syscall.ECONNREFUSED) && !redirected { // the host that redirects may have acted
		return "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return "", err
	case response.StatusCode == http.StatusNotFound && method == http.MethodGet:
		return "", nil
	case response.StatusCode/100 != 2:
		return "", fmt.Errorf("%s %s: %s: %.200s", method, url, response.Status, strings.TrimSpace(string(reply)))
	}
	return string(reply), nil
}
