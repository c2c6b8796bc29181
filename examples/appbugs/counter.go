package appbugs

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// CountBuggy counts a visit. If the reply is lost, go-redis sends INCR again, and the visit counts
// twice without any error.
func CountBuggy(ctx context.Context, db redis.Cmdable, _ string) error {
	return db.Incr(ctx, "{visits}").Err()
}

var countOnce = redis.NewScript(`
	if redis.call('SET', KEYS[2], 1, 'NX', 'EX', 600) then
		redis.call('INCR', KEYS[1])
	end
	return 1`)

// Count counts a visit once, however often the command is repeated within ten minutes, because the
// script remembers the visit's ID. The hash tag puts both keys into one slot.
func Count(ctx context.Context, db redis.Cmdable, visit string) error {
	return countOnce.Run(ctx, db, []string{"{visits}", "{visits}:seen:" + visit}).Err()
}
