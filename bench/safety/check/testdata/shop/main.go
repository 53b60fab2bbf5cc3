// Shop is a payment service with a correct lock and no other safeguard. Its arguments, the traits, add
// safeguards and plant bugs. With the argument "ask" it is a client instead, so that the tests need no curl.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"

	_ "github.com/go-sql-driver/mysql"
	"github.com/redis/go-redis/v9"
)

var (
	ctx   = context.Background()
	db    *sql.DB
	cache *redis.Client
)

func has(trait string) bool { return slices.Contains(os.Args[1:], trait) }

func main() {
	if has("ask") {
		response := must(http.Get("http://127.0.0.1:" + os.Getenv("PORT") + os.Args[2]))
		must(io.Copy(os.Stdout, response.Body))
		return
	}
	db = must(sql.Open("mysql", os.Getenv("LOCKCOST_LEDGER")))
	must(db.Exec("CREATE TABLE IF NOT EXISTS orders (id INT AUTO_INCREMENT PRIMARY KEY, paid BOOL DEFAULT FALSE)"))
	must(db.Exec("CREATE TABLE IF NOT EXISTS charges (order_id INT)"))
	must(db.Exec("CREATE TABLE IF NOT EXISTS arrivals (order_id INT PRIMARY KEY)"))
	cache = redis.NewClient(&redis.Options{Addr: os.Getenv("LOCKCOST_REDIS"), DB: 2})
	if sentinels := os.Getenv("LOCKCOST_SENTINEL"); sentinels != "" {
		cache = redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: os.Getenv("LOCKCOST_MASTER_NAME"), SentinelAddrs: strings.Split(sentinels, ","), DB: 2,
		})
	}
	http.HandleFunc("/create", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, must(must(db.Exec("INSERT INTO orders () VALUES ()")).LastInsertId()))
	})
	http.HandleFunc("/charges/{order}", func(w http.ResponseWriter, r *http.Request) {
		var n int
		must(0, db.QueryRow("SELECT COUNT(*) FROM charges WHERE order_id = ?", r.PathValue("order")).Scan(&n))
		fmt.Fprint(w, n)
	})
	http.HandleFunc("/pay/{order}/{card}", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, accept(r.PathValue("order"), r.PathValue("card")))
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
