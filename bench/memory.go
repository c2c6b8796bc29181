package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// memory measures resident memory before and after filling. Each sample uses a fresh server.
func (b *bench) memory(ctx context.Context) ([]row, error) {
	const smallValue, timeToLive = 8, 1_000_000 * time.Second
	var rows []row
	for _, test := range []struct {
		name    string
		filling server.Filling
	}{
		{fmt.Sprintf("16-byte keys, %d-byte values", b.valueSize), server.Strings(b.keys, b.valueSize, 0)},
		{fmt.Sprintf("16-byte keys, %d-byte values", smallValue), server.Strings(b.keys, smallValue, 0)},
		{fmt.Sprintf("16-byte keys, %d-byte values, TTL", b.valueSize), server.Strings(b.keys, b.valueSize, timeToLive)},
	} {
		fmt.Fprintln(b.log, test.name)
		samples := make([][]float64, len(b.servers))
		for range b.repeats {
			for i, kind := range b.servers {
				perKey, err := b.residentPerKey(ctx, kind, test.filling)
				if err != nil {
					return nil, err
				}
				samples[i] = append(samples[i], perKey)
			}
		}
		rows = append(rows, newRow(test.name, residentPerKey, samples))
	}
	return rows, nil
}

// types measures commands on each type of collection, and the memory of an element.
func (b *bench) types(ctx context.Context) ([]row, error) {
	rows, err := b.throughput(ctx, b.onCollections())
	if err != nil {
		return nil, err
	}
	for _, c := range b.allCollections() {
		samples := make([][]float64, len(b.servers))
		for i, kind := range b.servers {
			perElement, err := b.residentPerKey(ctx, kind, c.filling)
			if err != nil {
				return nil, err
			}
			samples[i] = []float64{perElement}
		}
		rows = append(rows, newRow("an element, "+c.name, residentPerKey, samples))
	}
	return rows, nil
}

func (b *bench) residentPerKey(ctx context.Context, kind string, filling server.Filling) (float64, error) {
	s, err := b.fleet.Start(ctx, kind)
	if err != nil {
		return 0, err
	}
	defer s.Stop()
	empty, err := s.ResidentBytes()
	if err != nil {
		return 0, err
	}
	if err := s.Fill(ctx, filling); err != nil {
		return 0, err
	}
	full, err := s.ResidentBytes()
	b.versions[kind] = s.Version
	return float64(full-empty) / float64(filling.Keys), err
}
