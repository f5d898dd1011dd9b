package node

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/auth/clientcert"
	"datapunk/server/maintenance/offline"
	"datapunk/server/monitor/stats"
)

// Certificate is that for TLS; a client that asks for it while the node starts waits
// (pgwire.Backend).
func (n *Node) Certificate() *tls.Certificate {
	select {
	case <-n.opened:
		if n.manners.Load().plain {
			return nil
		}
		return n.certificate.Load()
	case <-n.living.Done():
		return nil
	}
}

// certify loads the node's certificate and what verifies those of clients. If any file is bad, all stay as they were.
func (n *Node) certify() error {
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

// RequestCertificate makes a handshake ask for the client's certificate if ssl_ca_file is set, and fail if it gets an invalid one
// (pgwire.Backend).
func (n *Node) RequestCertificate(config *tls.Config) {
	verifier := n.logins.ClientCAs.Load()
	if verifier == nil {
		return
	}
	config.ClientAuth, config.ClientCAs = tls.RequestClientCert, verifier.All
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return nil
		}
		err := verifier.Verify(state.PeerCertificates, time.Now())
		if err != nil {
			n.logins.Count("cert", false)
			n.journal.Printf("could not accept SSL connection: client certificate \"%.200s\": %.400q", clientcert.DN(state.PeerCertificates[0].RawSubject), err.Error())
		}
		return err
	}
}

// secure records how a connection is secured, in OpenSSL's words.
func (c *caller) secure(state tls.ConnectionState) {
	if state.Version == 0 { // it has ended at a proxy
		c.secured = &stats.TLS{}
		return
	}
	t := &stats.TLS{Version: strings.ReplaceAll(tls.VersionName(state.Version), " ", "v"), Cipher: tls.CipherSuiteName(state.CipherSuite), Bits: 256}
	if strings.Contains(t.Cipher, "AES_128") {
		t.Bits = 128
	}
	if state.Version < tls.VersionTLS13 {
		t.Cipher = strings.NewReplacer("TLS_", "", "_WITH", "", "AES_", "AES", "_", "-").Replace(t.Cipher)
	}
	if len(state.PeerCertificates) > 0 {
		own := state.PeerCertificates[0]
		t.ClientDN, t.ClientSerial, t.IssuerDN = clientcert.SlashedDN(own.RawSubject), fmt.Sprint(own.SerialNumber), clientcert.SlashedDN(own.RawIssuer)
	}
	c.secured, c.certificates = t, state.PeerCertificates
}
