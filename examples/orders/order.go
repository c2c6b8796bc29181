package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

type order struct {
	id       string
	customer int
	product  string
	note     string
	key      string // the idempotency key, or ""
}

var (
	errRefused = errors.New("refused")
	// errUnknown follows a COMMIT without a reply, which may have taken effect.
	errUnknown = errors.New("unknown outcome")
)

// place stores an order and returns its ID. It tries again after an error of the database, because
// the pool may hold broken connections.
func (s *service) place(ctx context.Context, o order) (id string, err error) {
	const attempts = 3
	for range attempts {
		id, err = s.attempt(ctx, o)
		mayHaveCommitted := errors.Is(err, errUnknown) && bug != "retry-commit"
		if err == nil || errors.Is(err, errRefused) || mayHaveCommitted {
			break
		}
	}
	return id, err
}

// attempt places an order in one transaction, at the default level, read committed. All
// transactions lock a key, a customer and a product in that order, so they cannot deadlock.
func (s *service) attempt(ctx context.Context, o order) (id string, err error) {
	tx, err := s.db.Begin(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = tx.Rollback(ctx) }() // it does nothing after Commit

	o.id = rand.Text()[:12]
	if o.key != "" {
		if owner, err := claimKey(ctx, tx, o); err != nil || owner != o.id {
			return owner, err
		}
	}
	credit, err := remainingCredit(ctx, tx, o.customer)
	if err != nil {
		return "", err
	}
	price, err := takeFromStock(ctx, tx, o.product)
	if err != nil {
		return "", err
	}
	if price > credit {
		return "", fmt.Errorf("%w: not enough credit", errRefused)
	}
	if _, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1, $2, $3, $4, $5)`, o.id, o.customer, o.product, price, o.note); err != nil {
		return "", err
	}
	if bug == "publish-early" {
		err = s.publish(ctx, o.id)
	} else {
		_, err = tx.Exec(ctx, `INSERT INTO outbox (order_id) VALUES ($1)`, o.id)
	}
	if err != nil {
		return "", err
	}
	if err := tx.Commit(ctx); err != nil {
		return "", fmt.Errorf("%w: %w", errUnknown, err)
	}
	return o.id, nil
}

// claimKey returns the ID of the order that owns the key, which is o if the key is new. The INSERT
// waits for any other transaction with that key.
func claimKey(ctx context.Context, tx pgx.Tx, o order) (owner string, err error) {
	const claim = `INSERT INTO idempotency_keys VALUES ($1, $2) ON CONFLICT DO NOTHING`
	const find = `SELECT order_id FROM idempotency_keys WHERE key = $1`
	if bug == "check-then-claim" {
		if err := tx.QueryRow(ctx, find, o.key).Scan(&owner); !errors.Is(err, pgx.ErrNoRows) {
			return owner, err
		}
		_, err = tx.Exec(ctx, claim, o.key, o.id)
		return o.id, err
	}
	if claimed, err := tx.Exec(ctx, claim, o.key, o.id); err != nil || claimed.RowsAffected() == 1 {
		return o.id, err
	}
	err = tx.QueryRow(ctx, find, o.key).Scan(&owner)
	return owner, err
}

// remainingCredit locks the customer, so that no other order can spend the same credit. The sum
// needs a statement of its own, to see the orders that were committed during the wait for the lock.
func remainingCredit(ctx context.Context, tx pgx.Tx, customer int) (int, error) {
	query := `SELECT credit FROM customers WHERE id = $1`
	if bug != "write-skew" {
		query += ` FOR UPDATE`
	}
	var credit, spent int
	if err := tx.QueryRow(ctx, query, customer).Scan(&credit); errors.Is(err, pgx.ErrNoRows) {
		return 0, fmt.Errorf("%w: no such customer", errRefused)
	} else if err != nil {
		return 0, err
	}
	err := tx.QueryRow(ctx, `SELECT coalesce(sum(price), 0) FROM orders WHERE customer = $1`, customer).Scan(&spent)
	return credit - spent, err
}

func takeFromStock(ctx context.Context, tx pgx.Tx, product string) (price int, err error) {
	if bug == "lost-update" {
		var stock int
		err = tx.QueryRow(ctx, `SELECT price, stock FROM products WHERE name = $1 AND stock > 0`, product).Scan(&price, &stock)
		if err == nil {
			_, err = tx.Exec(ctx, `UPDATE products SET stock = $2 WHERE name = $1`, product, stock-1)
		}
	} else {
		err = tx.QueryRow(ctx, `UPDATE products SET stock = stock - 1 WHERE name = $1 AND stock > 0 RETURNING price`, product).Scan(&price)
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, fmt.Errorf("%w: not in stock", errRefused)
	}
	return price, err
}
