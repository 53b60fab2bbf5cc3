package processtest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Authority is a test's own CA.
type Authority struct {
	File string // its certificate, PEM
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority creates a CA whose certificate is valid until the given time.
func NewAuthority(t testing.TB, notAfter time.Time) *Authority {
	t.Helper()
	a := &Authority{cert: &x509.Certificate{
		Subject: pkix.Name{CommonName: "CA of " + t.Name() + " " + rand.Text()},
		IsCA:    true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}}
	a.File, a.key = a.sign(t, a.cert, notAfter)
	return a
}

// Issue creates a certificate for host names and IP addresses, with its key.
func (a *Authority) Issue(t testing.TB, notAfter time.Time, names ...string) (certFile, keyFile string) {
	t.Helper()
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "test certificate"}}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	certFile, key := a.sign(t, c, notAfter)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return certFile, writePEM(t, "key.pem", "PRIVATE KEY", der)
}

// Redis returns the settings of a server that accepts only TLS and has a
// certificate for these names. authClients is its tls-auth-clients: yes, no or
// optional.
func (a *Authority) Redis(t testing.TB, authClients string, names ...string) []string {
	t.Helper()
	cert, key := a.Issue(t, time.Now().Add(time.Hour), names...)
	return []string{
		"port 0", "tls-port " + Port, "tls-replication yes", "tls-auth-clients " + authClients,
		"tls-cert-file " + cert, "tls-key-file " + key, "tls-ca-cert-file " + a.File,
	}
}

// sign creates a key and a certificate for it, which is self-signed if a has no key yet.
func (a *Authority) sign(t testing.TB, c *x509.Certificate, notAfter time.Time) (string, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c.NotBefore, c.NotAfter = notAfter.Add(-2*time.Hour), notAfter
	c.BasicConstraintsValid = true
	der, err := x509.CreateCertificate(rand.Reader, c, a.cert, key.Public(), cmp.Or(a.key, key))
	if err != nil {
		t.Fatal(err)
	}
	return writePEM(t, "cert.pem", "CERTIFICATE", der), key
}

func writePEM(t testing.TB, name, kind string, der []byte) string {
	t.Helper()
	file := filepath.Join(PublicDir(t), name)
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}
