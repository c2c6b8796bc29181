package realnodetest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Each program takes the nodes' ports as arguments and prints one key per line.
const (
	nodeScan = `
const { createClient } = require('redis');
(async () => {
  for (const port of process.argv.slice(1)) {
    const client = createClient({ url: 'redis://127.0.0.1:' + port });
    await client.connect();
    for await (const key of client.scanIterator({ COUNT: 7 })) console.log(key);
    await client.disconnect();
  }
})();`
	phpScan = `
foreach (array_slice($argv, 1) as $port) {
  $client = new Redis();
  $client->connect('127.0.0.1', (int) $port);
  $cursor = null;
  while (($keys = $client->scan($cursor, '*', 7)) !== false) {
    foreach ($keys as $key) echo $key, "\n";
  }
}`
	phpClusterScan = `
$client = new RedisCluster(null, array_map(fn($port) => "127.0.0.1:$port", array_slice($argv, 1)));
foreach ($client->_masters() as $master) {
  $cursor = null;
  while (($keys = $client->scan($cursor, $master, '*', 7)) !== false) {
    foreach ($keys as $key) echo $key, "\n";
  }
}`
)

// Clients that store the SCAN cursor in a float or a signed integer return each key once and
// terminate. The test needs version 4 of the package redis in NODE_PATH, and PHP with the extension
// redis.
func TestScanningClients(t *testing.T) {
	t.Parallel()
	longtest.External(t, "node", "php", "redis_exporter")
	nodes := nodetest.StartSteadyCluster(t, 3)
	want := fillCluster(t, nodes)
	ports := make([]string, len(nodes))
	for i, p := range nodes {
		ports[i] = fmt.Sprint(p.Port)
	}
	for _, test := range []struct {
		name    string
		command []string
	}{
		{"node-redis", []string{"node", "-e", nodeScan, "--"}},
		{"phpredis", []string{"php", "-r", phpScan, "--"}},
		{"phpredis in a cluster", []string{"php", "-r", phpClusterScan, "--"}},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		command := exec.CommandContext(ctx, test.command[0], append(test.command[1:], ports...)...)
		command.Stderr = os.Stderr
		out, err := command.Output()
		got := strings.Fields(string(out))
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %d keys, want %d", test.name, err, len(got), len(want))
		}
	}
	for _, p := range nodes {
		countByExporter(t, p)
	}
}

// fillCluster writes keys, half of them in one slot, and returns them sorted.
func fillCluster(t *testing.T, nodes []*nodetest.Process) []string {
	t.Helper()
	var keys []string
	for i := range 3000 {
		keys = append(keys, fmt.Sprint("key", i), fmt.Sprintf("{slot}%d", i))
	}
	c := servertest.NewClusterClient(t, nodes[0].Address())
	for _, key := range keys {
		if _, err := c.Call("SET", key, "v"); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(keys)
	return keys
}

// countByExporter checks that redis_exporter counts as many keys as DBSIZE reports.
func countByExporter(t *testing.T, p *nodetest.Process) {
	t.Helper()
	keys := servertest.Dial(t, p.Address()).Call("DBSIZE")
	address := fmt.Sprint("127.0.0.1:", servertest.FreePorts(t, 1)[0])
	exporter := exec.CommandContext(t.Context(), "redis_exporter", "-redis.addr", "redis://"+p.Address(), "-web.listen-address", address,
		"-count-keys", "db0=*", "-check-keys", "db0=key1*", "-check-keys-batch-size", "7")
	if err := exporter.Start(); err != nil {
		t.Error(err)
		return
	}
	defer func() {
		_ = exporter.Process.Kill()
		_ = exporter.Wait()
	}()
	client := http.Client{Timeout: 30 * time.Second}
	var metrics string
	servertest.Await(t, "redis_exporter", func() bool {
		response, err := client.Get("http://" + address + "/metrics")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		metrics = string(body)
		return err == nil
	})
	if line := `redis_keys_count{db="db0",key="*"} ` + keys + "\n"; !strings.Contains(metrics, line) || !strings.Contains(metrics, `redis_key_size{db="db0",key="key1`) {
		t.Errorf("redis_exporter does not report the node's %s keys:\n%.2000s", keys, metrics)
	}
}
