package redis_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestOpen_TLS(t *testing.T) {
	certFile, keyFile, roots := selfSigned(t)
	addr := processtest.Redis(t, "port 0", "tls-port "+processtest.Port, "tls-auth-clients no",
		"tls-cert-file "+certFile, "tls-key-file "+keyFile, "tls-ca-cert-file "+certFile)
	client := open(t, redis.Config{
		Primary: addr, PoolSize: 2,
		TLS: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
	})
	noError(t, client.Fill(t.Context()))
	lease := must(redis.NewSetNX(client).TryLock(t.Context(), prefix+"tls", time.Second))(t)
	if err := lease.Unlock(t.Context()); err != nil {
		t.Error(err)
	}

	untrusted, err := redis.Open(t.Context(), redis.Config{
		Primary: addr, TLS: &tls.Config{RootCAs: x509.NewCertPool()},
	})
	if err == nil {
		untrusted.Close()
		t.Fatal("an untrusted certificate was accepted")
	}
	if kind := lock.Kind(err); kind != "redis-connection" {
		t.Errorf("got %v (%s), want redis-connection", err, kind)
	}
}

// selfSigned creates a self-signed certificate for 127.0.0.1.
func selfSigned(t *testing.T) (certFile, keyFile string, roots *x509.CertPool) {
	t.Helper()
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der := must(x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key))(t)
	roots = x509.NewCertPool()
	roots.AddCert(must(x509.ParseCertificate(der))(t))
	dir := t.TempDir()
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	writePEM(t, certFile, "CERTIFICATE", der)
	writePEM(t, keyFile, "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))(t))
	return certFile, keyFile, roots
}

func writePEM(t *testing.T, file, kind string, der []byte) {
	t.Helper()
	noError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
}
