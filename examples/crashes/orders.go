// Package crashes is an application of Redis with a bug that shows only if the application itself
// crashes. Its test finds and shrinks the bug with packages embertest and goroutines:
//
//	go test -run TestOrders -buggy
package crashes

import (
	"context"

	"github.com/redis/go-redis/v9"
)

const (
	pendingKey = "{orders}:pending"
	shippedKey = "{orders}:shipped"
)

// ShipBuggy marks a pending order as shipped. It survives any failure of the cluster, because it
// repeats both commands until they succeed. But if its own process ends between them, the order is
// in neither set.
func ShipBuggy(ctx context.Context, db redis.Cmdable) {
	order, err := db.SRandMember(ctx, pendingKey).Result()
	if err != nil {
		return
	}
	for db.SRem(ctx, pendingKey, order).Err() != nil && ctx.Err() == nil {
	}
	for db.SAdd(ctx, shippedKey, order).Err() != nil && ctx.Err() == nil {
	}
}

// Ship moves the order with one command.
func Ship(ctx context.Context, db redis.Cmdable) {
	if order, err := db.SRandMember(ctx, pendingKey).Result(); err == nil {
		db.SMove(ctx, pendingKey, shippedKey, order) // after an error, a later call tries again
	}
}
