package clientcert

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// shortNames are OpenSSL's, of which crypto/x509 knows only some.
var shortNames = map[string]string{"2.5.4.3": "CN", "2.5.4.4": "SN", "2.5.4.5": "serialNumber", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST",
	"2.5.4.9": "street", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.12": "title", "2.5.4.17": "postalCode", "2.5.4.42": "GN",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC", "1.2.840.113549.1.9.1": "emailAddress"}

func shortName(a pkix.AttributeTypeAndValue) string {
	return cmp.Or(shortNames[a.Type.String()], a.Type.String())
}

func parseName(raw []byte) (name pkix.RDNSequence) {
	if _, err := asn1.Unmarshal(raw, &name); err != nil {
		return nil
	}
	return name
}

// CommonName returns the first CN of the subject, as OpenSSL does; crypto/x509 has the last. One with a NUL counts as none.
func CommonName(c *x509.Certificate) string {
	for _, a := range c.Subject.Names {
		if shortName(a) == "CN" {
			if name, _ := a.Value.(string); !strings.ContainsRune(name, 0) {
				return name
			}
			break
		}
	}
	return ""
}

// DN formats a DER-encoded name as in RFC 2253, for clientname=DN: CN=ann,O=Example.
func DN(raw []byte) string {
	var parts []string
	for _, set := range slices.Backward(parseName(raw)) {
		var attributes []string
		for _, a := range slices.Backward(set) {
			attributes = append(attributes, shortName(a)+"="+escape(fmt.Sprint(a.Value)))
		}
		parts = append(parts, strings.Join(attributes, "+"))
	}
	return strings.Join(parts, ",")
}

func escape(value string) string {
	var b strings.Builder
	for i, c := range []byte(value) {
		switch {
		case c < ' ' || c > '~':
			fmt.Fprintf(&b, `\%02X`, c)
			continue
		case strings.IndexByte(`,+"\<>;`, c) >= 0, c == '#' && i == 0, c == ' ' && (i == 0 || i == len(value)-1):
			b.WriteByte('\\')
		}
		b.WriteByte(c)
	}
	return b.String()
}

// SlashedDN formats a DER-encoded name for pg_stat_ssl: /O=Example/CN=ann.
func SlashedDN(raw []byte) string {
	var b strings.Builder
	for _, a := range slices.Concat(parseName(raw)...) {
		fmt.Fprintf(&b, "/%s=%v", shortName(a), a.Value)
	}
	return strings.ToValidUTF8(strings.ReplaceAll(b.String(), "\x00", `\00`), "?")
}
