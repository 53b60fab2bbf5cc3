package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/env/programs"
)

const release = "v3.7.3" // as in env/etcd/go.mod

// Servers describes the members of an etcd cluster.
var Servers = &env.ServerKind{
	Name: "etcd", Title: "etcd", Port: "2379", MaxNodes: 7,
	Scheme: "http", TLSScheme: "https",
	PeerPorts: 1, PeerProxy: true,
	Inherits: []string{"ETCD_UNSUPPORTED_ARCH"},
	Program:  program{}, Arguments: []string{"--config-file"},
	Image: "quay.io/coreos/etcd:" + release, Volume: "/var/lib/etcd",
	Ping:   []byte("GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n"),
	Config: config, Ready: ready, Status: memberStatus, Health: checkHealth, Inspect: inspect,
	Hints: map[string]string{
		"user name is empty":                             "requires authentication: use http://user:password@host:port",
		"authentication failed":                          "rejected the username or password",
		"authentication is not enabled":                  "has authentication disabled: omit the credentials",
		"permission denied":                              "denies this user access to its status",
		"server gave HTTP response to HTTPS client":      "does not use TLS: use http://",
		"Client sent an HTTP request to an HTTPS server": "requires TLS: use https://",
		"404 Not Found":                                  "is not etcd 3.4 or later: no JSON gateway",
		"malformed HTTP":                                 "is not etcd: it does not speak HTTP",
	},
}

type program struct{}

// Find returns an installed etcd, or else the one that make deps has built.
func (program) Find() (string, error) {
	path, missing := programs.Program{
		Names:   []string{"etcd"},
		Package: programs.Package{Title: "etcd", APT: "etcd-server", Homebrew: "etcd", DNF: "etcd", Conda: "etcd"},
	}.Find()
	if cache, err := programs.CacheDir(); err == nil && missing != nil {
		if built, err := exec.LookPath(filepath.Join(cache, "bin", "etcd-"+release)); err == nil {
			return built, nil
		}
	}
	return path, missing
}

// raftTimeouts returns timeouts that permit leases of minSession. etcd's minimum lease is
// 1.5 election timeouts, rounded up to whole seconds, so its defaults permit only 2 s or
// more.
func raftTimeouts(minSession time.Duration) (heartbeat, election time.Duration) {
	if minSession > 0 && minSession < 2*time.Second {
		return 50 * time.Millisecond, 500 * time.Millisecond
	}
	return 100 * time.Millisecond, time.Second
}

// config returns a member's configuration. With fault injection, the advertised peer
// address is a proxy.
func config(v env.Instance, c env.Ensemble) string {
	var members []string
	for _, m := range c.Servers {
		members = append(members, m.Name+"=http://"+m.AdvertisedPeer)
	}
	heartbeat, election := raftTimeouts(c.MinSession)
	f := strings.Builder{}
	set := func(key string, value any) { fmt.Fprintf(&f, "%s: %v\n", key, value) }
	set("data-dir", strconv.Quote(filepath.Join(v.Dir, "data")))
	set("enable-grpc-gateway", "true") // with a configuration file, it is off by default in 3.4.16
	set("listen-client-urls", "http://"+v.Addr)
	set("listen-peer-urls", "http://"+v.Peers[0])
	set("name", v.Name)
	set("advertise-client-urls", "http://"+v.Addr)
	set("initial-advertise-peer-urls", "http://"+v.AdvertisedPeer)
	set("initial-cluster", strings.Join(members, ","))
	set("initial-cluster-token", "lockcost-"+c.Secret) // without the prefix, YAML could read it as a number
	set("initial-cluster-state", "new")
	set("heartbeat-interval", heartbeat.Milliseconds())
	set("election-timeout", election.Milliseconds())
	if c.Durability == env.Relaxed {
		set("unsafe-no-fsync", true)
	}
	// Otherwise etcd would log each expired lease and similar events during the
	// measurement.
	set("log-level", "warn")
	set("log-outputs", "[stderr]")
	return f.String()
}

// ready checks that a member is healthy and is the one we started. No other cluster
// has a member with the address AdvertisedPeer.
func ready(ctx context.Context, v env.Instance, _ env.Ensemble) error {
	var list struct {
		Members []struct{ PeerURLs []string }
	}
	// This request works without a quorum too.
	if err := Call(ctx, env.Access{}, v.Addr, "/v3/cluster/member/list", struct{}{}, &list); err != nil {
		return fmt.Errorf("listing members: %w", err)
	}
	if !slices.ContainsFunc(list.Members, func(m struct{ PeerURLs []string }) bool {
		return slices.Contains(m.PeerURLs, "http://"+v.AdvertisedPeer)
	}) {
		return fmt.Errorf("%s belongs to a member of another cluster", v.Addr)
	}
	if _, err := memberStatus(ctx, env.Access{}, v.Addr); err != nil {
		return err
	}
	return checkHealth(ctx, env.Access{}, v.Addr)
}

func memberStatus(ctx context.Context, access env.Access, addr string) (m env.Member, err error) {
	var status struct {
		Header struct {
			MemberID  string `json:"member_id"`
			ClusterID string `json:"cluster_id"`
		}
		Leader   string
		RaftTerm string
	}
	if err := Call(ctx, access, addr, "/v3/maintenance/status", struct{}{}, &status); err != nil {
		return m, err
	}
	if status.Leader == "" || status.Leader == "0" {
		return m, env.ErrNoLeader
	}
	m.Ensemble, m.Leader = status.Header.ClusterID, status.Leader == status.Header.MemberID
	if m.Epoch, err = strconv.ParseUint(status.RaftTerm, 10, 64); err != nil {
		return m, fmt.Errorf("invalid raft term %q", status.RaftTerm)
	}
	return m, nil
}

func checkHealth(ctx context.Context, access env.Access, addr string) error {
	var health struct{ Health, Reason string }
	if err := Call(ctx, access, addr, "/health", nil, &health); err != nil {
		return err
	}
	if health.Health != "true" {
		return errors.New("unhealthy: " + health.Reason)
	}
	return nil
}

// inspect asks a member for its version. A member does not report its configuration.
func inspect(ctx context.Context, at env.Access, addr string) (version string, _ map[string]string, err error) {
	var reply struct{ EtcdServer string }
	err = Call(ctx, at, addr, "/version", nil, &reply)
	return reply.EtcdServer, nil, err
}

const (
	callTimeout   = 3 * time.Second
	maxReplyBytes = 8 << 20
)

// Call sends a request to path on a member's JSON gateway and decodes the response into
// reply. A nil request means GET. It times out after 3 s and opens a new connection, so it
// is not for measurements.
//
// Source: etcd's documentation, "gRPC gateway".
func Call(ctx context.Context, access env.Access, addr, path string, request, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	token := ""
	if access.Username != "" && request != nil {
		var granted struct{ Token string }
		login := map[string]string{"name": access.Username, "password": access.Password}
		if err := exchange(ctx, access, addr, "/v3/auth/authenticate", "", login, &granted); err != nil {
			return fmt.Errorf("authenticating as %s: %w", access.Username, err)
		}
		token = granted.Token
	}
	return exchange(ctx, access, addr, path, token, request, reply)
}

func exchange(ctx context.Context, access env.Access, addr, path, token string, request, reply any) error {
	method, body, scheme := http.MethodGet, []byte(nil), "http://"
	if request != nil {
		method = http.MethodPost
		var err error
		if body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	if access.TLS != nil {
		scheme = "https://"
	}
	req, err := http.NewRequestWithContext(ctx, method, scheme+addr+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if token != "" {
		req.Header.Set("Authorization", token)
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: access.TLS.Clone(), DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxReplyBytes))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(text)))
	}
	if err == nil {
		err = json.Unmarshal(text, reply)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
