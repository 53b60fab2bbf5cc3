package database

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"

	"lockcost/env/userfile"
)

// sslOptions holds the TLS options of the mysql client by their names. The driver does not know them.
type sslOptions map[string]string

// takeSSLOptions removes the options from c's parameters, which the driver would send as SET statements.
func takeSSLOptions(c *mysql.Config) sslOptions {
	o := sslOptions{}
	for _, name := range []string{"ssl-mode", "ssl-ca", "ssl-cert", "ssl-key"} {
		if value, ok := c.Params[name]; ok {
			o[name] = value
			delete(c.Params, name)
		}
	}
	return o
}

// sslModes maps the driver's own tls parameter to ssl-mode.
var sslModes = map[string]string{
	"false": "DISABLED", "preferred": "PREFERRED", "skip-verify": "REQUIRED", "true": "VERIFY_IDENTITY",
}

// apply sets up TLS in c as the mysql client would. Without any option, it leaves c as it is.
func (o sslOptions) apply(c *mysql.Config) error {
	if len(o) == 0 {
		return nil
	}
	implied := "PREFERRED"
	if o["ssl-ca"] != "" {
		implied = "VERIFY_CA"
	}
	mode := cmp.Or(strings.ToUpper(o["ssl-mode"]), sslModes[c.TLSConfig], implied)
	c.TLS, c.AllowFallbackToPlaintext = &tls.Config{}, mode == "PREFERRED"
	switch mode {
	case "DISABLED":
		c.TLS, c.TLSConfig = nil, "false"
		return nil
	case "PREFERRED", "REQUIRED":
		c.TLS.InsecureSkipVerify = true
	case "VERIFY_CA", "VERIFY_IDENTITY":
		// Anybody can get a certificate from one of the system's CAs, so without ssl-ca the name must match too.
		if file := o["ssl-ca"]; file != "" {
			if err := trust(c.TLS, file, mode == "VERIFY_IDENTITY"); err != nil {
				return fmt.Errorf("ssl-ca: %w", err)
			}
		}
	default:
		return errParameter
	}
	if cert, key := o["ssl-cert"], o["ssl-key"]; cert != "" || key != "" {
		pair, err := userfile.KeyPair(cmp.Or(cert, key), cmp.Or(key, cert)) // one file may hold both
		if err != nil {
			return fmt.Errorf("ssl-cert and ssl-key: %w", err)
		}
		c.TLS.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// trust makes c accept only certificates of the CAs in a PEM file. Unless checkName is set, they may be for any host:
// the certificate that MySQL generates for itself names none.
func trust(c *tls.Config, file string, checkName bool) error {
	pem, err := userfile.Read(file)
	if err != nil {
		return err
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(pem) {
		return fmt.Errorf("%s contains no PEM certificate", file)
	}
	if checkName {
		return nil
	}
	c.InsecureSkipVerify = true // crypto/tls cannot skip the name alone
	c.VerifyConnection = func(s tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range s.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		if _, err := s.PeerCertificates[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
	return nil
}
