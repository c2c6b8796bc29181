// Package loads has the tests that the benchmark measures.
package loads

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestEmpty(t *testing.T) {}

func TestCompute(t *testing.T) {
	for range 20 {
		numbers := rand.Perm(20_000)
		slices.Sort(numbers)
		text, _ := json.Marshal(numbers)
		json.Unmarshal(text, &numbers)
	}
}

func TestLocks(t *testing.T) {
	var mu sync.Mutex
	counts := map[int]int{}
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for i := range 250_000 {
				mu.Lock()
				counts[i%1000]++
				mu.Unlock()
			}
		})
	}
	all.Wait()
}

func TestAtomics(t *testing.T) {
	var count int64
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 500_000 {
				atomic.AddInt64(&count, 1)
			}
		})
	}
	all.Wait()
}

func TestChannels(t *testing.T) {
	jobs := make(chan int)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range jobs {
			}
		})
	}
	for i := range 200_000 {
		jobs <- i
	}
	close(jobs)
	all.Wait()
}

func TestHTTP(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for range 500 {
		response, err := server.Client().Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}

func TestSleep(t *testing.T) {
	for range 100 {
		time.Sleep(10 * time.Millisecond)
	}
}
