package appbugs

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

const (
	queueKey      = "{jobs}:queue"
	processingKey = "{jobs}:processing" // each further worker would have its own
)

// WorkBuggy processes the next job, or returns redis.Nil if there is none. Between the pop and the
// processing, the job exists only in the reply. If that is lost, so is the job.
func WorkBuggy(ctx context.Context, db redis.Cmdable, process func(job string)) error {
	job, err := db.LPop(ctx, queueKey).Result()
	if err != nil {
		return err
	}
	process(job)
	return nil
}

// Work moves a job to a second list, and removes it from there only after processing it. It treats
// that list as the source of truth, not the reply of LMOVE. A job can be processed twice, but never
// lost.
func Work(ctx context.Context, db redis.Cmdable, process func(job string)) error {
	if err := db.LMove(ctx, queueKey, processingKey, "LEFT", "RIGHT").Err(); err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	job, err := db.LIndex(ctx, processingKey, 0).Result()
	if err != nil {
		return err
	}
	process(job)
	return db.LRem(ctx, processingKey, 1, job).Err()
}
