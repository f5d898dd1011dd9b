package node

import (
	"crypto/rand"
	"crypto/tls"
	"time"

	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/auth/clientcert"
	"datapunk/server/maintenance/offline"
)

// Certificate is that for TLS; a client that asks for it while the node starts waits
// (pgwire.Backend).
func (n *Node) Certificate() *tls.Certificate {
	select {
	case <-n.opened:
		if n.plaintext.Load() {
			return nil
		}
		return n.certificate.Load()
	case <-n.living.Done():
		return nil
	}
}

// loadCertificates loads the node's certificate and what verifies those of clients. If any file is bad, all stay as they were.
func (n *Node) loadCertificates() error {
	cert, key := n.options.TLSCert, n.options.TLSKey
	if get := n.configuration.Setting; cert == "" && n.configuration.Given("ssl_cert_file") {
		cert, key = within(n.options.Data, get("ssl_cert_file")), within(n.options.Data, get("ssl_key_file"))
	}
	if starting := n.certificate.Load() == nil; starting && cert == "" && key == "" {
		if discarded, err := auth.DiscardEmptyPair(n.options.Data); err != nil {
			return err
		} else if discarded {
			n.journal.Printf("server.crt or server.key is empty: creating a new self-signed certificate")
		}
	}
	certificate, err := auth.Certificate(n.options.Data, cert, key, time.Now(), rand.Reader)
	if err != nil {
		if damage := offline.CheckCertificate(n.options.Data); cert == "" && damage != nil {
			return damage
		}
		return err
	}
	var verifier *clientcert.Verifier
	if ca := n.pathOf(setting.SSLCAFile); ca != "" {
		verifier, err = clientcert.Load(ca, n.pathOf(setting.SSLCRLFile), n.pathOf(setting.SSLCRLDir))
		if starting := n.certificate.Load() == nil; err != nil && starting { // earlier versions ignored these settings, and started
			n.journal.Printf("%v; logins that need a client certificate are refused", err)
		} else if err != nil {
			return err
		}
	}
	n.certificate.Store(certificate)
	n.logins.ClientCAs.Store(verifier)
	return nil
}

// pathOf returns the file that a setting names, or "".
func (n *Node) pathOf(setting setting.StringSetting) string {
	if name := setting.In(n.configuration); name != "" {
		return within(n.options.Data, name)
	}
	return ""
}

// RequestCertificate makes a handshake verify the client's certificate if ssl_ca_file is set.
func (n *Node) RequestCertificate(config *tls.Config) { n.logins.RequestCertificate(config) }
