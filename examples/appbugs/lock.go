package appbugs

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	balanceKey = "{account}:balance"
	lockKey    = "{account}:lock"
	lockTTL    = time.Second
)

// ErrNotLocked means that another client holds the lock, or that it has expired.
var ErrNotLocked = errors.New("the lock is not held")

// DepositBuggy adds 1 to the balance under a lock. If the client stalls until the lock expires, its
// late SET overwrites the deposits of the next holders.
func DepositBuggy(ctx context.Context, db redis.Cmdable, token string) error {
	return withLock(ctx, db, token, func(balance int) error {
		return db.Set(ctx, balanceKey, balance+1, 0).Err()
	})
}

var setIfLocked = redis.NewScript(`
	if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
	redis.call('SET', KEYS[2], ARGV[2])
	return 1`)

// Deposit fences its write: the server performs it only if the lock still has this holder's token.
func Deposit(ctx context.Context, db redis.Cmdable, token string) error {
	return withLock(ctx, db, token, func(balance int) error {
		written, err := setIfLocked.Run(ctx, db, []string{lockKey, balanceKey}, token, balance+1).Bool()
		if err == nil && !written {
			return ErrNotLocked
		}
		return err
	})
}

var unlock = redis.NewScript(`
	if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end
	return 1`)

// withLock takes the lock, reads the balance and calls write. token must be unique.
func withLock(ctx context.Context, db redis.Cmdable, token string, write func(balance int) error) error {
	locked, err := db.SetNX(ctx, lockKey, token, lockTTL).Result()
	if err != nil {
		return err
	}
	if !locked {
		return ErrNotLocked
	}
	defer unlock.Run(ctx, db, []string{lockKey}, token) // if this fails, the lock expires
	balance, err := db.Get(ctx, balanceKey).Int()
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	return write(balance)
}
