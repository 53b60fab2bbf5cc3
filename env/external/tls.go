package external

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"lockcost/env"
	"lockcost/env/userfile"
)

// loadTLS reads the files. Its error names the file and what is wrong with it.
func loadTLS(f env.TLSOptions) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		pem, err := userfile.Read(f.CA)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--tls-ca: %s contains no PEM certificate", f.CA)
		}
	}
	if f.Cert == "" && f.Key == "" {
		return c, nil
	}
	pair, err := userfile.KeyPair(f.Cert, f.Key)
	if err != nil {
		return nil, fmt.Errorf("--tls-cert %q with --tls-key %q: %w", f.Cert, f.Key, err)
	}
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}

// explainCertificate is like explainTLS, but also suggests the flags that exist only for Redis.
func explainCertificate(server string, err error) error {
	advice := explainTLS(server, err)
	if e, ok := errors.AsType[x509.HostnameError](err); ok && len(e.Certificate.DNSNames) > 0 {
		advice = fmt.Errorf("%s has a certificate for %s, not %s: give the name to expect with --tls-server-name",
			server, strings.Join(e.Certificate.DNSNames, ", "), e.Host)
	}
	return fmt.Errorf("%w; or accept any certificate with --tls-skip-verify", advice)
}

// explainTLS explains why one side rejects the other's certificate. It returns
// nil if err is about something else.
func explainTLS(server string, err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%s has a certificate from an unknown authority: give its CA with --tls-ca FILE", server)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%s has a certificate that does not verify: %w", server, err)
	case strings.Contains(err.Error(), "remote error: tls:"): // the server sent a TLS alert
		return fmt.Errorf("%s refuses the TLS handshake (%w): if it requires a client certificate, "+
			"check --tls-cert and --tls-key", server, err)
	}
	return nil
}
