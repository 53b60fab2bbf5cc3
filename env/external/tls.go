package external

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"lockcost/env"
)

// TLSFiles names PEM files for TLS. They apply to every Redis and Sentinel that
// uses TLS. The CA applies to the ledger too.
type TLSFiles struct {
	CA   string // replaces the system roots, if set
	Cert string // our client certificate, for Redis only; "" for none
	Key  string // the certificate's key
}

// load reads the files. Its error names the file and what is wrong with it.
func (f TLSFiles) load() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if f.CA != "" {
		if c.RootCAs, err = loadCAs(f.CA); err != nil {
			return nil, fmt.Errorf("the CA in %s: %w", f.CA, err)
		}
	}
	switch {
	case f.Cert == "" && f.Key == "":
		return c, nil
	case f.Key == "":
		return nil, fmt.Errorf("the certificate %s was given without its key: add --tls-key FILE", f.Cert)
	case f.Cert == "":
		return nil, fmt.Errorf("the key %s was given without its certificate: add --tls-cert FILE", f.Key)
	}
	pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
	if err == nil {
		err = checkValidity(pair.Leaf)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate in %s with the key in %s: %w", f.Cert, f.Key, err)
	}
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}

// loadCAs reads certificates. At least one of them must be valid now.
func loadCAs(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("it cannot be read: %w", errors.Unwrap(err)) // the caller names the file
	}
	pool := x509.NewCertPool()
	invalid := errors.New("no PEM certificate found")
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("a certificate cannot be read: %w", err)
		}
		if err := checkValidity(c); err != nil {
			invalid = err
		} else {
			pool.AddCert(c)
		}
	}
	if pool.Equal(x509.NewCertPool()) {
		return nil, invalid
	}
	return pool, nil
}

// checkValidity checks that a certificate is valid now.
func checkValidity(c *x509.Certificate) error {
	switch now := time.Now(); {
	case now.After(c.NotAfter):
		return fmt.Errorf("it expired on %s", c.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(c.NotBefore):
		return fmt.Errorf("it is not valid before %s", c.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}

// replyTimeout limits the wait for a server's first reply.
const replyTimeout = 3 * time.Second

// checkClientCert waits for a reply over TLS. In TLS 1.3 a server reports a missing or
// rejected client certificate only after the handshake.
func checkClientCert(server string, c *tls.Conn, tlsConfig *tls.Config) error {
	if err := c.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		return explainNetwork(server, err, tlsConfig)
	}
	_, err := c.Write([]byte("PING\r\n"))
	if err == nil || env.IsDisconnect(err) {
		_, err = c.Read(make([]byte, 1)) // any reply is fine; after a failed write, the server's alert says more
	}
	if err != nil {
		return explainNetwork(server, err, tlsConfig)
	}
	return nil
}

// tlsAlerts maps the TLS alerts that servers send to advice.
var tlsAlerts = []struct{ contains, advice string }{
	{"tls: certificate required", "requires a client certificate: set --tls-cert FILE and --tls-key FILE"},
	{"tls: unknown certificate authority", "does not trust the CA of --tls-cert"},
	{"tls: error decrypting message", "rejects --tls-cert or its issuer"},
	{"tls: bad certificate", "rejects --tls-cert"},
	{"tls: expired certificate", "rejects --tls-cert as expired"},
	{"tls: unsupported certificate", "rejects --tls-cert for client authentication"},
	{"tls: protocol version not supported", "does not support TLS 1.2 or later"},
}

// explainTLS explains why one side rejects the other's certificate. It returns
// nil if err is about something else.
func explainTLS(server string, err error, tlsConfig *tls.Config) error {
	var (
		unknown x509.UnknownAuthorityError
		host    x509.HostnameError
		invalid x509.CertificateInvalidError
		cert    *tls.CertificateVerificationError
	)
	switch {
	case errors.As(err, &unknown) && tlsConfig.RootCAs == nil:
		return fmt.Errorf("%s has a certificate from an unknown authority: set --tls-ca FILE", server)
	case errors.As(err, &unknown):
		return fmt.Errorf("%s has a certificate that is not signed by --tls-ca", server)
	case errors.As(err, &host):
		return fmt.Errorf("%s has a certificate that is not valid for %s: use one of its names (%s)",
			server, host.Host, strings.Join(subjectAltNames(host.Certificate), ", "))
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("%s has a certificate that has expired or is not valid yet: renew it", server)
	case errors.As(err, &cert):
		return fmt.Errorf("%s has a certificate that does not verify: %w", server, err)
	}
	for _, a := range tlsAlerts {
		if strings.Contains(err.Error(), a.contains) {
			return fmt.Errorf("%s %s", server, a.advice)
		}
	}
	if strings.Contains(err.Error(), "tls: handshake failure") {
		if len(tlsConfig.Certificates) == 0 {
			return fmt.Errorf("%s aborted the TLS handshake: if it requires a client certificate, "+
				"set --tls-cert FILE and --tls-key FILE", server)
		}
		return fmt.Errorf("%s aborted the TLS handshake: see its log", server)
	}
	return nil
}

// subjectAltNames returns the hosts that a certificate is valid for.
func subjectAltNames(c *x509.Certificate) []string {
	names := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return []string{"none: it has no subjectAltName"}
	}
	return names
}
