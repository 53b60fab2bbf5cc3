// Package httpsproxy receives the HTTP and HTTPS calls that an unchanged program makes to fixed addresses, such as
// api.stripe.com. It answers them itself or refuses them, and never connects to another machine.
//
// Environment variables send a program's calls to the proxy, and make it trust a throwaway certificate authority. They
// work for Go on Linux, Python, the JVM, Node.js, Ruby, PHP and curl.
package httpsproxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"strings"

	"lockcost/env/spelling"
)

// Reporter is told of the calls that have not reached the handler. Its methods are called concurrently.
type Reporter interface {
	// Refused reports a call to a host that the authority's certificate does not cover.
	Refused(host string)
	// Distrusted reports a client that has ended the TLS handshake, most likely because of the certificate.
	Distrusted(host string)
}

// Server is a proxy on two ports of the loopback interface. One speaks plain HTTP, and takes CONNECT and direct calls.
// The other speaks TLS, and is the far end of every tunnel.
type Server struct {
	authority     *Authority
	handler       http.Handler
	reporter      Reporter
	plain, secure net.Listener
	http          *http.Server
}

// Start starts a proxy that passes the calls to the authority's hosts to a handler.
func Start(a *Authority, handler http.Handler, reporter Reporter) (_ *Server, err error) {
	s := &Server{authority: a, handler: handler, reporter: reporter}
	if s.plain, err = net.Listen("tcp4", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	if s.secure, err = tls.Listen("tcp4", "127.0.0.1:0", &tls.Config{GetCertificate: s.certificate}); err != nil {
		return nil, errors.Join(err, s.plain.Close())
	}
	s.http = &http.Server{Handler: http.HandlerFunc(s.serve), ConnState: s.watch, ErrorLog: log.New(io.Discard, "", 0)}
	go func() { _ = s.http.Serve(s.plain) }()
	go func() { _ = s.http.Serve(s.secure) }()
	return s, nil
}

// URL returns the address at which a program can also call the handler directly.
func (s *Server) URL() string { return "http://" + s.plain.Addr().String() }

// Variables returns the environment variables that make a program use the proxy for every other machine but the
// exempt hosts. Those that hold options keep the value that getenv returns.
func (s *Server) Variables(getenv func(name string) string, exempt ...string) map[string]string {
	direct := append([]string{"localhost", "127.0.0.1", "0.0.0.0", "::1"}, exempt...)
	a, ca := s.authority, s.authority.file(certificateFile)
	extend := func(name, separator, value string) string {
		return strings.TrimSuffix(value+separator+getenv(name), separator)
	}
	return map[string]string{
		"HTTP_PROXY": s.URL(), "http_proxy": s.URL(), "HTTPS_PROXY": s.URL(), "https_proxy": s.URL(),
		"NO_PROXY": strings.Join(direct, ","), "no_proxy": strings.Join(direct, ","),
		"SSL_CERT_FILE": ca, "CURL_CA_BUNDLE": ca, "REQUESTS_CA_BUNDLE": ca, "NODE_EXTRA_CA_CERTS": ca,
		"LOCKCOST_HTTP_PORT": port(s.plain),
		"LOCKCOST_TLS_PORT":  port(s.secure),
		"NODE_OPTIONS":       extend("NODE_OPTIONS", " ", fmt.Sprintf("--require %q", a.file("preload.cjs"))),
		"PYTHONPATH":         extend("PYTHONPATH", ":", a.Dir),
		"RUBYOPT":            extend("RUBYOPT", " ", "-r"+a.file("preload.rb")),
		// An empty entry stands for PHP's own directory.
		"PHP_INI_SCAN_DIR": getenv("PHP_INI_SCAN_DIR") + ":" + a.Dir,
		// The last option of the JVM wins.
		"JAVA_TOOL_OPTIONS": strings.TrimSpace(fmt.Sprintf(
			"%s -Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=%s -Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort=%[2]s "+
				"-Dhttp.nonProxyHosts=%s -Djavax.net.ssl.trustStore=%q",
			getenv("JAVA_TOOL_OPTIONS"), port(s.plain), strings.Join(append([]string{"localhost"}, exempt...), "|"),
			a.file(trustStoreFile))),
	}
}

// Ports returns the two ports on which the proxy listens.
func (s *Server) Ports() []string { return []string{port(s.plain), port(s.secure)} }

func port(l net.Listener) string { return fmt.Sprint(l.Addr().(*net.TCPAddr).Port) }

func (s *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if !s.authority.covers(hello.ServerName) && hello.ServerName != "" {
		s.reporter.Refused(hello.ServerName)
		return nil, errors.New("unknown host")
	}
	return &s.authority.certificate, nil
}

func (s *Server) watch(conn net.Conn, state http.ConnState) {
	if conn, ok := conn.(*tls.Conn); ok && state == http.StateClosed {
		if session := conn.ConnectionState(); !session.HandshakeComplete && s.authority.covers(session.ServerName) {
			s.reporter.Distrusted(session.ServerName)
		}
	}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	host := (&url.URL{Host: r.Host}).Hostname()
	// A client whose connection was redirected does not know of the proxy, and names its host only in the header.
	local := r.URL.Host == "" && (host == "" || spelling.Loopback(host))
	switch {
	case !local && !s.authority.covers(host) && r.Host != s.plain.Addr().String():
		s.reporter.Refused(host)
		http.Error(w, "lockcost check forwards no call to "+host, http.StatusForbidden)
	case r.Method == http.MethodConnect:
		s.tunnel(w)
	default:
		s.handler.ServeHTTP(w, r)
	}
}

// tunnel connects the client to the port that speaks TLS, until either side closes the connection.
func (s *Server) tunnel(w http.ResponseWriter) {
	server, err := net.Dial("tcp", s.secure.Addr().String())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer client.Close()
	_, _ = io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n")
	go func() {
		_, _ = io.Copy(server, buffered)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

// Close stops the proxy and closes its connections.
func (s *Server) Close() { _ = s.http.Close() }
