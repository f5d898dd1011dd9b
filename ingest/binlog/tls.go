package binlog

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
)

// TLSModes are the values of TLSOptions.Mode.
var TLSModes = []string{"disabled", "preferred", "required", "verify_ca", "verify_identity"}

// TLSOptions are those of MySQL's clients. CA, Cert and Key name files.
type TLSOptions struct{ Mode, CA, Cert, Key string }

// Load returns the configuration for a host, nil for none, and whether a server without TLS is acceptable.
func (o TLSOptions) Load(host string) (config *tls.Config, optional bool, err error) {
	mode := "preferred"
	if o.CA != "" {
		mode = "verify_identity"
	}
	if mode = strings.ToLower(cmp.Or(o.Mode, mode)); mode == "disabled" {
		return nil, false, nil
	} else if !slices.Contains(TLSModes, mode) {
		return nil, false, fmt.Errorf("the SSL mode must be one of %s", strings.Join(TLSModes, ", "))
	} else if mode == "verify_ca" && o.CA == "" { // any public certificate would pass
		return nil, false, fmt.Errorf("the SSL mode %s needs a CA file", mode)
	}
	config = &tls.Config{ServerName: host, InsecureSkipVerify: mode != "verify_identity"}
	if o.CA != "" {
		text, err := os.ReadFile(o.CA)
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, false, cmp.Or(err, fmt.Errorf("%s has no certificate in PEM format", o.CA))
		}
	}
	if mode == "verify_ca" {
		config.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, config.RootCAs) }
	}
	if o.Cert+o.Key != "" {
		config.Certificates = make([]tls.Certificate, 1)
		config.Certificates[0], err = tls.LoadX509KeyPair(cmp.Or(o.Cert, o.Key), cmp.Or(o.Key, o.Cert))
	}
	return config, mode == "preferred", err
}

// verifyChain ignores the host name, which the certificates that MySQL generates do not have.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	return err
}
