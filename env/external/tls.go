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
)

// TLSFiles names PEM files for TLS. They apply to every Redis and Sentinel that
// uses TLS. The CA applies to the ledger too.
type TLSFiles struct {
	CA   string // replaces the system roots, if set
	Cert string // our client certificate, for Redis only; "" for none
	Key  string // the certificate's key
}

func (f TLSFiles) isSet() bool { return f != TLSFiles{} }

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
	pair, err := loadClientCert(f.Cert, f.Key)
	if err != nil {
		return nil, err
	}
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}

// loadCAs reads certificates. At least one of them must be valid now.
func loadCAs(file string) (*x509.CertPool, error) {
	text, err := readFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	var invalid error
	valid := false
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
			continue
		}
		valid = true
		pool.AddCert(c)
	}
	switch {
	case valid:
		return pool, nil
	case invalid != nil:
		return nil, invalid
	}
	return nil, errors.New("no PEM certificate found")
}

// loadClientCert reads a client certificate and its key.
func loadClientCert(cert, key string) (pair tls.Certificate, err error) {
	certText, err := readFile(cert)
	if err != nil {
		return pair, fmt.Errorf("the certificate in %s: %w", cert, err)
	}
	keyText, err := readFile(key)
	if err != nil {
		return pair, fmt.Errorf("the key in %s: %w", key, err)
	}
	if pair, err = tls.X509KeyPair(certText, keyText); err != nil {
		return pair, fmt.Errorf("the certificate in %s with the key in %s: %s",
			cert, key, strings.TrimPrefix(err.Error(), "tls: "))
	}
	if err := checkValidity(pair.Leaf); err != nil {
		return pair, fmt.Errorf("the certificate in %s: %w", cert, err)
	}
	return pair, nil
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

// readFile removes the file's name from errors, because the caller adds it.
func readFile(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	var path *os.PathError
	if errors.As(err, &path) {
		return nil, fmt.Errorf("it cannot be read: %w", path.Err)
	}
	return text, err
}
