// Package clientcert verifies the certificates of clients against ssl_ca_file and the revocation lists, and names their subjects.
package clientcert

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// Verifier has the trusted certificates and revocation lists. It does not change after Load.
type Verifier struct {
	All *x509.CertPool // whose names clients are told

	roots         *x509.CertPool // only the self-signed, so that an intermediate CA can be revoked
	intermediates []*x509.Certificate
	checksLists   bool
	lists         []revocationList
}

// Load reads the files. crlFile and crlDir may be "".
func Load(caFile, crlFile, crlDir string) (*Verifier, error) {
	v := &Verifier{All: x509.NewCertPool(), roots: x509.NewCertPool(), checksLists: crlFile != "" || crlDir != ""}
	err := readPEM(caFile, "CERTIFICATE", v.addCertificate)
	if err == nil && v.roots.Equal(x509.NewCertPool()) {
		err = errors.New("no self-signed certificate found")
	}
	if err != nil {
		return nil, fmt.Errorf("could not load root certificate file \"%s\": %w", caFile, err)
	}
	files, err := listFiles(crlDir)
	if err != nil {
		return nil, fmt.Errorf("could not load SSL certificate revocation list directory \"%s\": %w", crlDir, err)
	}
	if crlFile != "" {
		files = append(files, crlFile)
	}
	for _, file := range files {
		if err := readPEM(file, "X509 CRL", v.addList); err != nil {
			return nil, fmt.Errorf("could not load SSL certificate revocation list file \"%s\": %w", file, err)
		}
	}
	return v, nil
}

// listFiles returns the revocation lists in a directory: NAME.crl, and the links that openssl rehash makes.
func listFiles(dir string) (files []string, err error) {
	if dir == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	isList := regexp.MustCompile(`\.(crl|r\d+)$`)
	for _, e := range entries {
		if isList.MatchString(e.Name()) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, err
}

// readPEM passes the blocks of a kind to add. It fails if there is none, or one is damaged.
func readPEM(file, kind string, add func(der []byte) error) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return errors.Unwrap(err)
	}
	read := 0
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == kind {
			if err := add(block.Bytes); err != nil {
				return err
			}
			read++
		}
	}
	if read == 0 || read != bytes.Count(text, []byte("-----BEGIN "+kind+"-----")) { // Decode skips damaged blocks
		return fmt.Errorf("missing or damaged PEM block of type %s", kind)
	}
	return nil
}

func (v *Verifier) addCertificate(der []byte) error {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	if v.All.AddCert(c); bytes.Equal(c.RawSubject, c.RawIssuer) {
		v.roots.AddCert(c)
	} else {
		v.intermediates = append(v.intermediates, c)
	}
	return nil
}

// Verify checks the certificates that a client sent, its own first. There must be at least one.
func (v *Verifier) Verify(sent []*x509.Certificate, now time.Time) error {
	options := x509.VerifyOptions{Roots: v.roots, Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range slices.Concat(v.intermediates, sent[1:]) {
		options.Intermediates.AddCert(c)
	}
	chains, err := sent[0].Verify(options)
	if err != nil {
		return err
	}
	if err := checkPurpose(sent[0]); err != nil || !v.checksLists {
		return err
	}
	for _, chain := range chains {
		err = nil
		for i := 0; i+1 < len(chain) && err == nil; i++ {
			err = v.checkRevocation(chain[i], chain[i+1], now)
		}
		if root := chain[len(chain)-1]; err == nil {
			_, err = v.lookUp(root, root, now)
		}
		if err == nil {
			break
		}
	}
	return err
}

// The identifiers of certificate extensions.
const (
	keyUsage           = "2.5.29.15"
	distributionPoints = "2.5.29.31"
	extendedKeyUsage   = "2.5.29.37"
	netscapeType       = "2.16.840.1.113730.1.1"
)

// checkPurpose makes the checks of OpenSSL's purpose "sslclient" that crypto/x509 leaves out.
func checkPurpose(c *x509.Certificate) error {
	for _, e := range c.Extensions {
		allowed := true
		switch e.Id.String() {
		case keyUsage:
			allowed = c.KeyUsage&(x509.KeyUsageDigitalSignature|x509.KeyUsageKeyAgreement) != 0
		case extendedKeyUsage: // anyExtendedKeyUsage is not enough
			allowed = slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
		case netscapeType:
			var bits asn1.BitString
			_, err := asn1.Unmarshal(e.Value, &bits)
			allowed = err == nil && bits.At(0) == 1
		}
		if !allowed {
			return fmt.Errorf("unsuitable certificate purpose: extension %s does not allow client authentication", e.Id)
		}
	}
	return nil
}
