// Command rueidislock is the adapter for rueidislock. See ../README.md for the protocol.
package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

// connection builds the client options from the environment.
func connection() rueidis.ClientOption {
	database, _ := strconv.Atoi(os.Getenv("LOCKCOST_DB"))
	option := rueidis.ClientOption{
		InitAddress: []string{os.Getenv("LOCKCOST_REDIS")}, SelectDB: database,
		Username: os.Getenv("LOCKCOST_USERNAME"), Password: os.Getenv("LOCKCOST_PASSWORD"),
	}
	if sentinels := os.Getenv("LOCKCOST_SENTINEL"); sentinels != "" {
		option.InitAddress = strings.Split(sentinels, ",")
		option.Sentinel = rueidis.SentinelOption{
			MasterSet: os.Getenv("LOCKCOST_MASTER_NAME"),
			Username:  os.Getenv("LOCKCOST_SENTINEL_USERNAME"), Password: os.Getenv("LOCKCOST_SENTINEL_PASSWORD"),
		}
	}
	natMap := map[string]string{}
	for pair := range strings.SplitSeq(os.Getenv("LOCKCOST_NAT_MAP"), ",") {
		announced, dialAddr, _ := strings.Cut(pair, "=")
		natMap[announced] = dialAddr
	}
	// rueidis asks for the credentials of Sentinels too, and gives only their address. The
	// dialer recognizes them by this otherwise unused TLSConfig.
	option.Sentinel.TLSConfig = new(tls.Config)
	var isSentinel sync.Map // by remote address
	secure := tlsConfig()
	option.DialCtxFn = func(ctx context.Context, addr string, dialer *net.Dialer, c *tls.Config) (net.Conn, error) {
		dial := dialer.DialContext
		if secure != nil {
			dial = (&tls.Dialer{NetDialer: dialer, Config: secure}).DialContext
		}
		conn, err := dial(ctx, "tcp", cmp.Or(natMap[addr], addr))
		if err == nil && c == option.Sentinel.TLSConfig {
			isSentinel.Store(conn.RemoteAddr().String(), true)
		}
		return conn, err
	}
	if file := os.Getenv("LOCKCOST_REDIS_PASSWORD_FILE"); file != "" {
		option.AuthCredentialsFn = func(server rueidis.AuthCredentialsContext) (rueidis.AuthCredentials, error) {
			if _, ok := isSentinel.Load(server.Address.String()); ok {
				return rueidis.AuthCredentials{Username: option.Sentinel.Username, Password: option.Sentinel.Password}, nil
			}
			data, err := os.ReadFile(file)
			return rueidis.AuthCredentials{Username: option.Username, Password: strings.TrimRight(string(data), "\r\n")}, err
		}
	}
	return option
}

// tlsConfig returns nil for plaintext. lockcost has validated the files.
func tlsConfig() *tls.Config {
	get := func(name string) string { return os.Getenv("LOCKCOST_TLS" + name) }
	if get("") == "" {
		return nil
	}
	c := &tls.Config{ServerName: get("_SERVER_NAME"), InsecureSkipVerify: get("_SKIP_VERIFY") != ""}
	if pem, err := os.ReadFile(get("_CA")); err == nil {
		c.RootCAs = x509.NewCertPool()
		c.RootCAs.AppendCertsFromPEM(pem)
	}
	if pair, err := tls.LoadX509KeyPair(get("_CERT"), get("_KEY")); err == nil {
		c.Certificates = []tls.Certificate{pair}
	}
	return c
}

// adapter tracks the held lock of each worker.
type adapter struct {
	locker rueidislock.Locker
	prefix string // of all keys
	ttlMS  string

	mu   sync.Mutex
	held map[string]held
}

type held struct {
	alive   context.Context // canceled when the lock is lost
	release context.CancelFunc
}

// lock makes one attempt, or waits for as many milliseconds as the request says.
func (a *adapter) lock(name string, waitMS []string) (context.Context, context.CancelFunc, error) {
	if len(waitMS) == 0 {
		return a.locker.TryWithContext(context.Background(), name)
	}
	wait, _ := time.ParseDuration(waitMS[0] + "ms")
	ctx, cancel := context.WithCancel(context.Background()) // a deadline would end the lock too
	timeout := time.AfterFunc(wait, cancel)
	alive, release, err := a.locker.WithContext(ctx, name)
	if !timeout.Stop() {
		return nil, nil, rueidislock.ErrNotLocked
	}
	return alive, release, err
}

// acquire returns the reply to an acquire.
func (a *adapter) acquire(worker, key string, waitMS []string) string {
	start := time.Now()
	alive, release, err := a.lock(strings.TrimPrefix(key, a.prefix), waitMS)
	elapsed := time.Since(start).Nanoseconds()
	switch {
	case errors.Is(err, rueidislock.ErrNotLocked):
		return fmt.Sprint("held ", elapsed)
	case err != nil:
		return errorReply(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.held[worker] = held{alive, release}
	context.AfterFunc(alive, func() { a.lost(worker, key, alive) })
	return fmt.Sprint("granted ", elapsed, " 0 ", a.ttlMS)
}

// lost reports a lost lock, unless it is being released.
func (a *adapter) lost(worker, key string, alive context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.held[worker].alive == alive {
		fmt.Println("- lost", key)
	}
}

// release unlocks and returns the reply. The library reports a lost lock only through its
// context.
func (a *adapter) release(worker string) string {
	a.mu.Lock()
	lock := a.held[worker]
	delete(a.held, worker)
	a.mu.Unlock()
	result := "released "
	if lock.alive.Err() != nil {
		result = "lost "
	}
	start := time.Now()
	lock.release()
	return fmt.Sprint(result, time.Since(start).Nanoseconds())
}

// plain sends a bare SET NX PX through the same client.
func (a *adapter) plain(key string) string {
	c, start := a.locker.Client(), time.Now()
	err := c.Do(context.Background(), c.B().Set().Key(key).Value("1").Nx().PxMilliseconds(1000).Build()).Error()
	if err != nil && !rueidis.IsRedisNil(err) {
		return errorReply(err)
	}
	return fmt.Sprint("done ", time.Since(start).Nanoseconds())
}

// errorReply uses the error's type as its kind.
func errorReply(err error) string {
	kind := strings.TrimPrefix(fmt.Sprintf("%T", err), "*")
	if errors.Is(err, context.DeadlineExceeded) {
		kind = "timeout"
	}
	return fmt.Sprintf("error %s %v", kind, err)
}

func main() {
	ttl, err := time.ParseDuration(os.Getenv("LOCKCOST_TTL_MS") + "ms")
	if err != nil {
		log.Fatal(err)
	}
	attemptTimeout, err := time.ParseDuration(cmp.Or(os.Getenv("RUEIDISLOCK_TRY_NEXT_AFTER"), "0")) // 0 is its default
	if err != nil {
		log.Fatalf("RUEIDISLOCK_TRY_NEXT_AFTER: %v", err)
	}
	prefix := os.Getenv("LOCKCOST_PREFIX")
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: connection(), KeyValidity: ttl, TryNextAfter: attemptTimeout,
		KeyPrefix: strings.TrimSuffix(prefix, ":"),
		// As its documentation advises for a single Redis of version 7.0.5 or later.
		KeyMajority: 1, NoLoopTracking: true,
	})
	if err != nil {
		log.Fatal(err)
	}
	a := &adapter{locker: locker, prefix: prefix, ttlMS: os.Getenv("LOCKCOST_TTL_MS"), held: map[string]held{}}
	fmt.Println("- ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		request := strings.Fields(lines.Text()) // id, command, worker, key, wait
		go func() {
			reply := "done"
			switch request[1] {
			case "acquire":
				reply = a.acquire(request[2], request[3], request[4:])
			case "release":
				reply = a.release(request[2])
			case "plain":
				reply = a.plain(request[3])
			}
			fmt.Println(request[0], strings.ReplaceAll(reply, "\n", " "))
		}()
	}
	locker.Close()
}
