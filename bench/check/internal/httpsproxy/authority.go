package httpsproxy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"embed"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

// The files in an Authority's directory.
const (
	certificateFile = "ca.pem"
	trustStoreFile  = "truststore.p12"
	phpSettingsFile = "lockcost.ini"
)

// preloads are the files that make the runtimes of some languages use the proxy.
//
//go:embed preload.cjs preload.php preload.rb sitecustomize.py
var preloads embed.FS

// Authority is a certificate authority that has signed one certificate, and whose key is then thrown away. So it can
// never vouch for another host, even to a process that goes on trusting it.
type Authority struct {
	// Dir holds the files with which a process can trust the authority. None of them is secret, and every user can read
	// them, because a container may run as any user.
	Dir string

	certificate tls.Certificate
}

// NewAuthority signs a certificate for the hosts, and writes its files to a directory, whose name must be absolute.
func NewAuthority(dir string, hosts []string) (*Authority, error) {
	root, rootKey, err := issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "lockcost check"}, IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil, nil)
	if err != nil {
		return nil, err
	}
	leaf, key, err := issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: hosts[0]}, DNSNames: hosts, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, root, rootKey)
	if err != nil {
		return nil, err
	}
	trustStore, err := pkcs12.Passwordless.EncodeTrustStore([]*x509.Certificate{root}, "")
	if err != nil {
		return nil, err
	}

	a := &Authority{Dir: dir, certificate: tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}}
	err = errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755))
	files := map[string][]byte{
		certificateFile: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Raw}),
		trustStoreFile:  trustStore,
		phpSettingsFile: fmt.Appendf(nil, "auto_prepend_file = '%s'\ncurl.cainfo = '%s'\nopenssl.cafile = '%[2]s'\n",
			a.file("preload.php"), a.file(certificateFile)),
	}
	entries, _ := preloads.ReadDir(".") // embedded files can always be read
	for _, entry := range entries {
		files[entry.Name()], _ = preloads.ReadFile(entry.Name())
	}
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(a.file(name), content, 0o644), os.Chmod(a.file(name), 0o644)) // despite a umask
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

// issue returns a certificate with a new key. Without a parent, it is self-signed.
func issue(template, parent *x509.Certificate, signer *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if parent == nil {
		parent, signer = template, key
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(0, 0, 7)
	template.BasicConstraintsValid = true
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		return nil, nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	return certificate, key, err
}

func (a *Authority) file(name string) string { return filepath.Join(a.Dir, name) }

func (a *Authority) covers(host string) bool { return a.certificate.Leaf.VerifyHostname(host) == nil }
