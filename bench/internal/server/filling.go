package server

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
)

// Filling is the dataset that a server holds before it is measured.
type Filling struct {
	// Keys is the number of keys.
	Keys int
	// Name describes the dataset.
	Name string
	// batch is how many keys one command adds.
	batch int
	// add appends the arguments of the command that adds the keys of a batch.
	add func(arguments []string, batch int) []string
}

// commands is how many commands add all the keys.
func (f *Filling) commands() int { return f.Keys / f.batch }

// Strings returns the 16-byte keys that redis-benchmark -r uses, key:000000000000 and so on. A
// timeToLive of 0 means no expiry.
func Strings(keys, valueSize int, timeToLive time.Duration) Filling {
	f := Filling{Keys: keys, Name: fmt.Sprintf("%d keys with %d-byte values", keys, valueSize), batch: 1}
	value := string(bytes.Repeat([]byte{'x'}, valueSize))
	var options []string
	if timeToLive > 0 {
		f.Name += " and a time to live"
		options = []string{"EX", strconv.Itoa(int(timeToLive / time.Second))}
	}
	f.add = func(arguments []string, key int) []string {
		return append(append(arguments, "SET", fmt.Sprintf("key:%012d", key), value), options...)
	}
	return f
}

// RandomStrings is like Strings, with a value that cannot be compressed and no expiry.
func RandomStrings(keys, valueSize int) Filling {
	random := make([]byte, valueSize)
	_, _ = rand.Read(random) // never fails
	f, value := Strings(keys, valueSize, 0), string(random)
	f.add = func(arguments []string, key int) []string {
		return append(arguments, "SET", fmt.Sprintf("key:%012d", key), value)
	}
	return f
}

// Fill adds the keys to the server.
func (s *Server) Fill(ctx context.Context, filling Filling) error {
	c, err := s.dial(ctx)
	if err != nil {
		return s.Explain(err)
	}
	defer c.Close()
	if err := c.fill(ctx, filling); err != nil {
		return s.Explain(fmt.Errorf("add %s: %w", filling.Name, err))
	}
	return nil
}

// fill sends the commands one pipeline at a time.
func (c *client) fill(ctx context.Context, filling Filling) error {
	const pipeline = 1000
	var arguments []string
	var request []byte
	for first := 0; first < filling.commands(); first += pipeline {
		if err := ctx.Err(); err != nil {
			return err
		}
		last := min(first+pipeline, filling.commands())
		request = request[:0]
		for batch := first; batch < last; batch++ {
			arguments = filling.add(arguments[:0], batch)
			request = respclient.AppendCommand(request, arguments...)
		}
		if err := c.Send(request); err != nil {
			return err
		}
		for range last - first {
			if _, err := c.Receive(); err != nil {
				return err
			}
		}
	}
	return nil
}
