package external

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockcost/env"
)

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
