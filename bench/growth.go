package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/bench/server"
)

// The growth suite compares --keys/growthFactor keys with --keys*growthFactor.
const growthFactor = 10

// growth runs a small and a large server of each kind side by side.
func (b *bench) growth(ctx context.Context) ([]row, error) {
	fewKeys, manyKeys := b.keys/growthFactor, b.keys*growthFactor
	few, err := b.start(ctx, server.Strings(fewKeys, b.valueSize, 0))
	if err != nil {
		return nil, err
	}
	defer server.StopAll(few)
	many, err := b.start(ctx, server.Strings(manyKeys, b.valueSize, 0))
	if err != nil {
		return nil, err
	}
	defer server.StopAll(many)
	var rows []row
	for _, test := range []string{"set", "get"} {
		name := fmt.Sprintf("%s P=16, %s keys over %s", strings.ToUpper(test), thousands(int64(manyKeys)), thousands(int64(fewKeys)))
		fmt.Fprintln(b.log, name)
		ratios := make([][]float64, len(few))
		for range b.repeats {
			for i := range few {
				share, err := b.growthRatio(ctx, test, few[i], many[i])
				if err != nil {
					return nil, err
				}
				ratios[i] = append(ratios[i], share)
			}
		}
		rows = append(rows, newRow(name, rateShare, ratios))
	}
	return rows, nil
}

// growthRatio returns the throughput with many keys divided by the throughput with few.
func (b *bench) growthRatio(ctx context.Context, test string, few, many *server.Server) (float64, error) {
	small, err := b.closedLoop(b.keys/growthFactor, 16, test).Run(ctx, few)
	if err != nil {
		return 0, few.Explain(err)
	}
	big, err := b.closedLoop(b.keys*growthFactor, 16, test).Run(ctx, many)
	if err != nil {
		return 0, many.Explain(err)
	}
	return ratio(big.Rate, small.Rate), nil
}
