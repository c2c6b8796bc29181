// Command wallet adds one coin to a balance for each request.
package main

import (
	"context"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func deposit(ctx context.Context, db *pgxpool.Pool) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		var coins int
		if err := tx.QueryRow(ctx, "SELECT coins FROM wallet").Scan(&coins); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, "UPDATE wallet SET coins = $1", coins+1)
		return err
	})
}

func main() {
	db, err := pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
	if err != nil {
		panic(err)
	}
	http.HandleFunc("POST /deposit", func(w http.ResponseWriter, r *http.Request) {
		if err := deposit(r.Context(), db); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	panic(http.ListenAndServe(":8080", nil))
}
