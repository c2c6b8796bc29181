//go:build external

package browser

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// firefoxPreferences keep Firefox off the network. It resolves no name, and sends whatever it still
// wants from its maker to the test's server, which refuses that.
const firefoxPreferences = `
user_pref("network.dns.disabled", true);
user_pref("network.trr.mode", 5);
user_pref("network.proxy.type", 1);
user_pref("network.proxy.http", "127.0.0.1");
user_pref("network.proxy.http_port", %[1]s);
user_pref("network.proxy.ssl", "127.0.0.1");
user_pref("network.proxy.ssl_port", %[1]s);
user_pref("network.proxy.failover_direct", false);
user_pref("network.proxy.allow_bypass", false);
user_pref("network.captive-portal-service.enabled", false);
user_pref("network.connectivity-service.enabled", false);
user_pref("datareporting.policy.dataSubmissionEnabled", false);
user_pref("browser.aboutwelcome.enabled", false);
`

// firefoxScript uses the page, and posts what it has seen to an address. chromedp cannot drive Firefox.
const firefoxScript = `<script>
const errors = [];
addEventListener("error", (e) => errors.push(e.message));
opened.then(async () => {
	const frame = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
	const hasSummary = byID("summary").innerText.includes("no acknowledged write was lost") && byID("show-summary").ariaPressed === "true";
	page.search("set moved");
	for (const key of ["n", "o", "ArrowRight", "]", "+", "m", "i", "t", "0"]) {
		press(page, key);
		await frame();
	}
	const {scene} = page.timeline;
	const pixels = new Uint32Array(scene.getContext("2d").getImageData(0, 0, scene.width, scene.height).data.buffer);
	const seen = {hasSummary, hasHits: page.hits.length > 0, hasLog: byID("log").innerText !== "", isDrawn: new Set(pixels).size > 20};
	return JSON.stringify({...seen, errors});
}).catch(String).then((body) => fetch(%q, {method: "POST", mode: "no-cors", body}));
</script>`

// checkInFirefox opens a run's page as a file, and steps through it.
func checkInFirefox(t *testing.T, path string) {
	longtest.External(t, "firefox")
	reports := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/report" {
			http.Error(w, "no network", http.StatusForbidden)
			return
		}
		body, _ := io.ReadAll(r.Body)
		reports <- string(body)
	}))
	defer server.Close()
	address, _ := url.Parse(server.URL)
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	profile := t.TempDir()
	for name, text := range map[string]string{
		"user.js":  fmt.Sprintf(firefoxPreferences, address.Port()),
		"run.html": string(content) + fmt.Sprintf(firefoxScript, server.URL+"/report"),
	} {
		if err := os.WriteFile(filepath.Join(profile, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	ctx, stop := context.WithTimeout(t.Context(), longestWait)
	file := "file://" + filepath.Join(profile, "run.html")
	firefox := exec.CommandContext(ctx, "firefox", "--headless", "--no-remote", "--profile", profile, file)
	firefox.Env = append(os.Environ(), "HOME="+profile)
	firefox.Cancel = func() error { return firefox.Process.Signal(os.Interrupt) }
	firefox.WaitDelay = 10 * time.Second
	firefox.Stderr = io.Discard // so that Wait also waits for its children, which write to the profile
	if err := firefox.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		stop()
		_ = firefox.Wait() // it was interrupted
	}()
	const want = `{"hasSummary":true,"hasHits":true,"hasLog":true,"isDrawn":true,"errors":[]}`
	select {
	case got := <-reports:
		if got != want {
			t.Errorf("Firefox reports %s", got)
		}
	case <-ctx.Done():
		t.Error("the page has not opened in Firefox")
	}
}
