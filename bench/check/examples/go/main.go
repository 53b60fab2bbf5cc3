// This program is a small service for `lockcost check`. It credits top-ups to wallets, and pays orders. It locks each
// of them in Redis, and can do either twice all the same. With FIXED=1 in its environment it cannot: see topup.go and
// pay.go.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"

	_ "github.com/go-sql-driver/mysql"
	"github.com/redis/go-redis/v9"
)

type service struct {
	db    *sql.DB
	redis *redis.Client
}

func main() {
	db, err := sql.Open("mysql", os.Getenv("LOCKCOST_LEDGER"))
	if err != nil {
		log.Fatal(err)
	}
	for _, table := range []string{
		"wallets (id BIGINT AUTO_INCREMENT PRIMARY KEY, balance INT NOT NULL DEFAULT 0)",
		"topups (id BIGINT PRIMARY KEY, wallet BIGINT NOT NULL, done BOOL NOT NULL DEFAULT FALSE)",
		"orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, cents INT NOT NULL, paid BOOL NOT NULL DEFAULT FALSE, " +
			"intent VARCHAR(255) NOT NULL DEFAULT '', intent_cents INT NOT NULL DEFAULT 0)",
		"charges (order_id BIGINT NOT NULL, payment VARCHAR(255) NOT NULL)",
	} {
		if _, err := db.Exec("CREATE TABLE IF NOT EXISTS " + table); err != nil {
			log.Fatal(err)
		}
	}
	s := &service{db, redis.NewClient(&redis.Options{Addr: os.Getenv("LOCKCOST_REDIS")})}
	credit, pay := s.credit, s.pay
	if os.Getenv("FIXED") != "" {
		credit, pay = s.creditFixed, s.payFixed
	}
	handle("POST /topups", s.createTopup)
	handle("POST /topups/{id}/paid", func(r *http.Request) (any, error) {
		return "credited", credit(r.Context(), r.PathValue("id"))
	})
	handle("GET /topups/{id}/balance", s.balance)
	handle("POST /orders", s.createOrder)
	handle("POST /orders/{id}/pay", func(r *http.Request) (any, error) {
		return "paid", pay(r.Context(), r.PathValue("id"), url.QueryEscape(r.FormValue("card")))
	})
	handle("GET /orders/{id}/charges", s.charges)
	log.Fatal(http.ListenAndServe("localhost:"+os.Getenv("PORT"), nil))
}

// A refusal is an error that the customer may read. The text of any other can name an account or a server, or repeat
// the request, so it is only logged.
type refusal string

func (r refusal) Error() string { return string(r) }

func handle(pattern string, f func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		result, err := f(r)
		if err != nil {
			log.Printf("%s: %v", r.URL, err)
			answer := refusal("the request has failed")
			errors.As(err, &answer)
			http.Error(w, answer.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, result)
	})
}

// createTopup creates a wallet with one top-up, which has the same ID.
func (s *service) createTopup(r *http.Request) (any, error) {
	result, err := s.db.ExecContext(r.Context(), "INSERT INTO wallets () VALUES ()")
	if err != nil {
		return nil, err
	}
	id, err := result.LastInsertId()
	if err != nil {
		return nil, err
	}
	_, err = s.db.ExecContext(r.Context(), "INSERT INTO topups (id, wallet) VALUES (?, ?)", id, id)
	return id, err
}

func (s *service) balance(r *http.Request) (any, error) {
	const query = "SELECT balance FROM wallets JOIN topups ON wallet = wallets.id WHERE topups.id = ?"
	var balance int
	err := s.db.QueryRowContext(r.Context(), query, r.PathValue("id")).Scan(&balance)
	return balance, err
}

func (s *service) createOrder(r *http.Request) (any, error) {
	result, err := s.db.ExecContext(r.Context(), "INSERT INTO orders (cents) VALUES (1999)")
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
