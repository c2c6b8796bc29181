package crashes

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/redis/go-redis/v9"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var buggy = flag.Bool("buggy", false, "test the buggy version instead of the fixed one")

func TestOrders(t *testing.T) {
	ship := Ship
	if *buggy {
		ship = ShipBuggy
	}
	embertest.Sweep(t, 10, embertest.Options{Replicas: 2}, func(t *testing.T, c *embertest.Sim) {
		const orders = 200
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
		for order := range orders {
			db.SAdd(t.Context(), pendingKey, order)
		}
		c.Boot("worker", func() {
			db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
			for range time.Tick(50 * time.Millisecond) {
				ship(t.Context(), db)
			}
		})
		c.Chaos(8 * time.Second)
		<-time.After(8 * time.Second)
		c.Heal()
		<-time.After(20 * time.Second)
		if shipped, err := db.SCard(t.Context(), shippedKey).Result(); shipped != orders {
			t.Errorf("%d of %d orders were shipped (%v)", shipped, orders, err)
		}
	})
}

// The bug is found, and the saved run has only the crash.
func TestBugIsFoundAndShrunk(t *testing.T) {
	sweep := exec.Command(os.Args[0], "-test.run=^TestOrders$", "-buggy")
	sweep.Dir, sweep.Env = t.TempDir(), append(os.Environ(), "SIM_SEEDS=1..100")
	output, err := sweep.CombinedOutput()
	t.Logf("%s", output)
	if err == nil || !regexp.MustCompile(`fault: kill hosts=worker(?s:.*)199 of 200 orders`).Match(output) {
		t.Error("the sweep has not found the bug: ", err)
	}
}
