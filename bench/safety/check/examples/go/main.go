// This program is a small payment service for `lockcost check`. It locks each order in Redis, and can
// charge a customer twice all the same. With FIXED=1 in its environment it cannot: see pay.go.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"

	_ "github.com/go-sql-driver/mysql"
	"github.com/redis/go-redis/v9"
)

type service struct {
	db       *sql.DB
	redis    *redis.Client
	provider string // the base URL of Stripe's API
}

func main() {
	db, err := sql.Open("mysql", os.Getenv("LOCKCOST_LEDGER"))
	if err != nil {
		log.Fatal(err)
	}
	for _, table := range []string{
		"orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, paid BOOL NOT NULL DEFAULT FALSE)",
		"charges (order_id BIGINT NOT NULL, payment VARCHAR(64) NOT NULL)",
	} {
		if _, err := db.Exec("CREATE TABLE IF NOT EXISTS " + table); err != nil {
			log.Fatal(err)
		}
	}
	s := &service{db, redis.NewClient(&redis.Options{Addr: os.Getenv("LOCKCOST_REDIS")}), os.Getenv("LOCKCOST_PROVIDER")}
	pay := s.pay
	if os.Getenv("FIXED") != "" {
		pay = s.payFixed
	}
	handle("POST /orders", s.create)
	handle("POST /orders/{id}/pay", func(r *http.Request) (any, error) {
		return "paid", pay(r.Context(), r.PathValue("id"), url.QueryEscape(r.FormValue("card")))
	})
	handle("GET /orders/{id}/charges", s.charges)
	log.Fatal(http.ListenAndServe("localhost:"+os.Getenv("PORT"), nil))
}

func handle(pattern string, f func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		result, err := f(r)
		if err != nil {
			log.Printf("%s: %v", r.URL, err)
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, result)
	})
}

func (s *service) create(r *http.Request) (any, error) {
	result, err := s.db.ExecContext(r.Context(), "INSERT INTO orders () VALUES ()")
	if err != nil {
		return nil, err
	}
	return result.LastInsertId()
}

func (s *service) charges(r *http.Request) (any, error) {
	var n int
	err := s.db.QueryRowContext(r.Context(), "SELECT COUNT(*) FROM charges WHERE order_id = ?", r.PathValue("id")).Scan(&n)
	return n, err
}
