package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datapunk/internal/durable"
)

// years is the validity of a generated certificate.
const years = 10

// Certificate loads a key pair. With empty names it uses the data directory's pair, and generates that if it is missing, since
// lib/pq and other drivers require TLS by default.
func Certificate(dir, certFile, keyFile string, now time.Time, entropy io.Reader) (*tls.Certificate, error) {
	if (certFile == "") != (keyFile == "") {
		return nil, errors.New("--tls-cert and --tls-key go together")
	}
	if certFile == "" {
		certFile, keyFile = defaultPair(dir)
		if _, err := os.Stat(certFile); errors.Is(err, fs.ErrNotExist) {
			if err := selfSigned(certFile, keyFile, now, entropy); err != nil {
				return nil, err
			}
		}
	}
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		const kinds = "an unencrypted RSA, ECDSA or Ed25519 key in PEM; RSA-PSS and Ed448 keys are not supported"
		return nil, fmt.Errorf("could not load %s with %s: %w (it needs %s)", certFile, keyFile, err, kinds)
	}
	if pair.Leaf == nil {
		if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err != nil {
			return nil, err
		}
	}
	return &pair, nil
}

func defaultPair(dir string) (certFile, keyFile string) {
	return filepath.Join(dir, "server.crt"), filepath.Join(dir, "server.key")
}

// DiscardEmptyPair lets Certificate make a new pair if a file of the data directory's is empty, as releases up to 0.4 left
// them after a power cut. The other file gets the suffix .old unless it is empty too. It reports whether it did so.
func DiscardEmptyPair(dir string) (bool, error) {
	empty := func(path string) bool {
		text, err := os.ReadFile(path)
		return err == nil && len(bytes.Trim(text, "\x00")) == 0 // some file systems keep the length
	}
	certFile, keyFile := defaultPair(dir)
	if !empty(certFile) && !empty(keyFile) {
		return false, nil
	}
	paths := []string{certFile, keyFile}
	if empty(certFile) { // the empty file goes last, so that this is repeated after a crash
		slices.Reverse(paths)
	}
	for _, path := range paths {
		var err error
		if empty(path) {
			err = durable.Remove(path)
		} else {
			err = durable.Rename(path, path+".old")
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
	}
	return true, nil
}

func selfSigned(certFile, keyFile string, now time.Time, entropy io.Reader) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), entropy)
	if err != nil {
		return err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "localhost"}, DNSNames: []string{"localhost"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(years, 0, 0), KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	der, err := x509.CreateCertificate(entropy, template, template, &key.PublicKey, key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	// Write the key first, so that a certificate never exists without it.
	if err := durable.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600); err != nil {
		return err
	}
	return durable.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644)
}
