package conninfo

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

var tlsVersions = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

func (k keywords) tlsVersion(name, otherwise string) (uint16, error) {
	text := cmp.Or(k.take(name), otherwise)
	if version, ok := tlsVersions[strings.ToLower(text)]; ok {
		return version, nil
	}
	return 0, invalid(name, text)
}

// configureTLS implements requiressl, ssl_min_protocol_version, ssl_max_protocol_version, sslcrl and sslcrldir.
func (k keywords) configureTLS(config *pgconn.Config, now time.Time) error {
	oldest, errOldest := k.tlsVersion("ssl_min_protocol_version", "TLSv1.2")
	newest, errNewest := k.tlsVersion("ssl_max_protocol_version", "TLSv1.3")
	if err := cmp.Or(errOldest, errNewest); err != nil {
		return err
	}
	if oldest > newest {
		return pgerr.New(pgerr.InvalidParameterValue, "ssl_min_protocol_version is greater than ssl_max_protocol_version")
	}
	attempts := append([]*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}}, config.Fallbacks...)
	if strings.HasPrefix(k.take("requiressl"), "1") {
		attempts = slices.DeleteFunc(attempts, func(a *pgconn.FallbackConfig) bool { return a.TLSConfig == nil && !filepath.IsAbs(a.Host) })
		if len(attempts) == 0 {
			return pgerr.New(pgerr.InvalidParameterValue, "requiressl=1 conflicts with sslmode=disable")
		}
		config.Host, config.Port, config.TLSConfig, config.Fallbacks = attempts[0].Host, attempts[0].Port, attempts[0].TLSConfig, attempts[1:]
	}
	file, dir := k.take("sslcrl"), k.take("sslcrldir")
	if _, err := os.Stat(file); os.IsNotExist(err) { // as in libpq
		file = ""
	}
	for _, a := range attempts {
		c := a.TLSConfig
		if c == nil {
			continue
		}
		c.MinVersion, c.MaxVersion = oldest, newest
		if verifies := !c.InsecureSkipVerify || c.VerifyPeerCertificate != nil; verifies && file+dir != "" {
			lists, err := readRevocationLists(file, dir)
			if err != nil {
				return pgerr.Newf(pgerr.ConfigFileError, "could not load sslcrl or sslcrldir: %v", err)
			}
			c.VerifyConnection = func(s tls.ConnectionState) error { return checkChain(s.PeerCertificates, c.RootCAs, lists, now) }
		}
	}
	return nil
}

// hashedList matches the names that openssl rehash gives to revocation lists.
var hashedList = regexp.MustCompile(`\.r\d+$`)

func readRevocationLists(file, dir string) (lists []*x509.RevocationList, err error) {
	var files []string
	if file != "" {
		files = append(files, file)
	}
	entries, err := os.ReadDir(dir)
	if err != nil && dir != "" {
		return nil, err
	}
	for _, e := range entries {
		if hashedList.MatchString(e.Name()) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if block.Type != "X509 CRL" {
				continue
			}
			list, err := x509.ParseRevocationList(block.Bytes)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			lists = append(lists, list)
		}
	}
	return lists, nil
}

// checkChain fails unless the issuer of each certificate in the server's chain has a current list, and none revokes the certificate.
func checkChain(presented []*x509.Certificate, roots *x509.CertPool, lists []*x509.RevocationList, now time.Time) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: now}
	for _, c := range presented[1:] {
		options.Intermediates.AddCert(c)
	}
	chains, err := presented[0].Verify(options)
	if err != nil {
		return err
	}
	for i, c := range chains[0] {
		issuer, covered := chains[0][min(i+1, len(chains[0])-1)], false
		revokes := func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(c.SerialNumber) == 0 }
		for _, list := range lists {
			if list.CheckSignatureFrom(issuer) != nil {
				continue
			}
			if slices.ContainsFunc(list.RevokedCertificateEntries, revokes) {
				return fmt.Errorf("certificate \"%s\" is revoked", c.Subject)
			}
			covered = covered || list.NextUpdate.IsZero() || now.Before(list.NextUpdate)
		}
		if !covered {
			return fmt.Errorf("sslcrl and sslcrldir have no current revocation list of \"%s\"", issuer.Subject)
		}
	}
	return nil
}
