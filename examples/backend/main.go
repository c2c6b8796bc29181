// Command backend records orders in Redis. It is written as many services are: its cobra command,
// its metrics, its logger and its client are package variables, which init and a sync.Once set up.
package main

import (
	"net/http"
	"os"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"
	"go.uber.org/zap"
)

var (
	command = &cobra.Command{Use: "backend", RunE: serve}
	name    = command.Flags().String("name", "", "the name of this instance")
	nodes   = command.Flags().StringSlice("redis", nil, "the addresses of Redis")

	recorded = promauto.NewCounter(prometheus.CounterOpts{Name: "orders_total", Help: "Orders that this process has recorded."})
	database func() *redis.ClusterClient
)

func init() {
	zap.ReplaceGlobals(zap.Must(zap.NewProduction()))
	database = sync.OnceValue(func() *redis.ClusterClient { return redis.NewClusterClient(&redis.ClusterOptions{Addrs: *nodes}) })
	http.Handle("GET /metrics", promhttp.Handler())
	http.HandleFunc("POST /orders/{id}", record)
}

func main() {
	if command.Execute() != nil {
		os.Exit(1)
	}
}

func serve(*cobra.Command, []string) error {
	options := prometheus.GaugeOpts{Name: "redis_connections", Help: "Open connections."}
	prometheus.MustRegister(prometheus.NewGaugeFunc(options, func() float64 { return float64(database().PoolStats().TotalConns) }))
	return http.ListenAndServe(":80", nil)
}

// record replies with the name of this instance, once Redis has the order.
func record(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	if err := database().SAdd(r.Context(), "orders", id).Err(); err != nil {
		zap.L().Warn("order refused", zap.String("id", id), zap.Error(err))
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	recorded.Inc()
	zap.L().Info("order recorded", zap.String("id", id))
	_, _ = w.Write([]byte(*name))
}
