// Package flaky has a test for each way to fail.
package flaky

import "sync"

// A Counter loses updates.
type Counter struct {
	mu sync.Mutex
	n  int
}

func (c *Counter) Get() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.n
}

func (c *Counter) Add() {
	n := c.Get()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n = n + 1
}
