// Wallet credits a wallet with 100, in the way that its first argument names. Each way is one for which a check could
// easily give the wrong verdict. It needs PostgreSQL.
//
//	wallet WAY         serves /create/ID, /credit/ID and /state/ID
//	wallet WAY ACTION  creates, credits or prints $ID itself
//	wallet WAY work    runs its worker
//	wallet ask PATH    sends a request, so that the tests need no curl
//	wallet tables
//
// $UNRELATED adds writes that must change no verdict; see unrelated in the tests.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/redis/go-redis/v9"
)

// way is one implementation of the service. credit panics with an error to refuse a request.
type way struct {
	credit     func(id string)
	other      func(id string)        // the other request; may be nil
	state      func(id string) string // nil for the balance
	create     func(id string)        // what it does besides inserting the wallet; may be nil
	background func()                 // runs in the server; may be nil
	worker     func()                 // runs in a process of its own; may be nil
}

const schema = `
CREATE TABLE wallets (id TEXT PRIMARY KEY, balance INT DEFAULT 0, status TEXT DEFAULT 'new');
CREATE TABLE claims (id TEXT PRIMARY KEY, done BOOL DEFAULT FALSE, expires TIMESTAMPTZ);
CREATE TABLE credits (id TEXT);
CREATE TABLE audit (id TEXT);
CREATE TABLE log (id TEXT, moment TEXT);
CREATE TABLE stock (id TEXT, item INT, count INT);
CREATE TABLE jobs (number SERIAL, id TEXT, done BOOL DEFAULT FALSE)`

var (
	ctx   = context.Background()
	db    *sql.DB
	cache *redis.Client
)

func main() {
	if os.Args[1] == "ask" {
		response := must(http.Get("http://127.0.0.1:" + os.Getenv("PORT") + os.Args[2]))
		if must(io.Copy(os.Stdout, response.Body)); response.StatusCode != http.StatusOK {
			os.Exit(1)
		}
		return
	}
	db = must(sql.Open("pgx", os.Getenv("LOCKCOST_LEDGER")))
	cache = redis.NewClient(&redis.Options{Addr: os.Getenv("LOCKCOST_REDIS"), ReadTimeout: time.Minute})
	w := ways[os.Args[1]]
	switch {
	case os.Args[1] == "tables":
		must(db.Exec(schema))
	case len(os.Args) > 2 && os.Args[2] == "work":
		w.worker()
	case len(os.Args) > 2:
		fmt.Println(w.do(os.Args[2], os.Getenv("ID")))
	default:
		w.serve()
	}
}

func (w way) serve() {
	if w.background != nil {
		go w.background()
	}
	if unrelated("job") {
		go every(time.Second, func() {
			id := "other" + strconv.FormatInt(time.Now().UnixNano(), 10)
			w.do("create", id)
			w.credit(id)
		})()
	}
	http.HandleFunc("/{action}/{id}", func(response http.ResponseWriter, r *http.Request) {
		if err := try(func() { fmt.Fprint(response, w.do(r.PathValue("action"), r.PathValue("id"))) }); err != nil {
			http.Error(response, err.Error(), http.StatusConflict)
		}
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}

func (w way) do(action, id string) string {
	switch {
	case action == "create":
		exec(db, "INSERT INTO wallets (id) VALUES ($1)", id)
		if w.create != nil {
			w.create(id)
		}
	case action == "credit":
		if unrelated("before") {
			exec(db, "INSERT INTO log VALUES ($1)", id)
		}
		if unrelated("after") {
			defer later(20*time.Millisecond, func() { exec(db, "INSERT INTO log (id, moment) VALUES ($1, now())", id) })
		}
		w.credit(id)
	case action == "other":
		w.other(id)
	case w.state != nil:
		return w.state(id)
	default:
		return balance(id)
	}
	return ""
}

func unrelated(write string) bool { return strings.Contains(os.Getenv("UNRELATED"), write) }

// session is the database or a transaction.
type session interface {
	Exec(string, ...any) (sql.Result, error)
	QueryRow(string, ...any) *sql.Row
}

// exec reports whether a statement has changed a row.
func exec(s session, statement string, args ...any) bool {
	return must(must(s.Exec(statement, args...)).RowsAffected()) > 0
}

func query[T any](s session, statement string, args ...any) (value T) {
	must(0, s.QueryRow(statement, args...).Scan(&value))
	return value
}

func transaction(f func(session)) {
	tx := must(db.Begin())
	defer tx.Rollback()
	f(tx)
	must(0, tx.Commit())
}

// must panics on an error, which stands for an exception. try catches it.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func try(f func()) (err error) {
	defer func() { err, _ = recover().(error) }()
	f()
	return nil
}
