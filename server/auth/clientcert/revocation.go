package clientcert

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

// The identifiers of the extensions of revocation lists.
const (
	deltaIndicator           = "2.5.29.27"
	issuingDistributionPoint = "2.5.29.28"
	authorityKeyID           = "2.5.29.35"
)

type revocationList struct {
	*x509.RevocationList
	serials map[string]bool
	scope   scope
	unknown bool // it has a critical extension that is not understood
}

// scope is an issuing distribution point (RFC 5280, 5.2.5). The zero value covers all certificates of the issuer.
type scope struct {
	Name           pointName      `asn1:"optional,tag:0"`
	OnlyUsers      bool           `asn1:"optional,tag:1"`
	OnlyCAs        bool           `asn1:"optional,tag:2"`
	OnlyReasons    asn1.BitString `asn1:"optional,tag:3"`
	Indirect       bool           `asn1:"optional,tag:4"`
	OnlyAttributes bool           `asn1:"optional,tag:5"`
}

// distributionPoint says where a certificate's list is published (RFC 5280, 4.2.1.13).
type distributionPoint struct {
	Name pointName `asn1:"optional,tag:0"`
}

type pointName struct {
	Full     []asn1.RawValue `asn1:"optional,tag:0"`
	Relative asn1.RawValue   `asn1:"optional,tag:1"`
}

// encodings returns the DER of each alternative name.
func (n pointName) encodings() (list []string) {
	for _, name := range append(slices.Clip(n.Full), n.Relative) {
		if len(name.FullBytes) > 0 {
			list = append(list, string(name.FullBytes))
		}
	}
	return list
}

func (v *Verifier) addList(der []byte) error {
	parsed, err := x509.ParseRevocationList(der)
	if err != nil {
		return err
	}
	list := revocationList{RevocationList: parsed, serials: map[string]bool{}}
	for _, e := range list.Extensions {
		switch e.Id.String() {
		case deltaIndicator:
			return errors.New("delta CRLs are not supported")
		case issuingDistributionPoint:
			if _, err := asn1.Unmarshal(e.Value, &list.scope); err != nil {
				return fmt.Errorf("invalid issuing distribution point: %w", err)
			}
		case authorityKeyID:
		default:
			list.unknown = list.unknown || e.Critical
		}
	}
	for _, entry := range list.RevokedCertificateEntries {
		list.serials[entry.SerialNumber.String()] = true
		for _, e := range entry.Extensions {
			list.unknown = list.unknown || e.Critical
		}
	}
	v.lists = append(v.lists, list)
	return nil
}

// covers reports whether the list would have a certificate of its issuer if that were revoked. As in PostgreSQL, which does not enable
// OpenSSL's extended CRL support, an indirect list or one for only some reasons covers nothing.
func (l revocationList) covers(c *x509.Certificate) bool {
	s := l.scope
	if l.unknown || s.Indirect || s.OnlyReasons.Bytes != nil || s.OnlyAttributes || s.OnlyUsers && c.IsCA || s.OnlyCAs && !c.IsCA {
		return false
	}
	var points []distributionPoint
	for _, e := range c.Extensions {
		if e.Id.String() == distributionPoints {
			_, _ = asn1.Unmarshal(e.Value, &points) // invalid ones match no name
		}
	}
	names := s.Name.encodings()
	return names == nil || slices.ContainsFunc(points, func(p distributionPoint) bool {
		return slices.ContainsFunc(p.Name.encodings(), func(name string) bool { return slices.Contains(names, name) })
	})
}

// lookUp fails if a list of the issuer has a certificate, and reports whether a current list covers it.
func (v *Verifier) lookUp(c, issuer *x509.Certificate, now time.Time) (covered bool, err error) {
	for _, list := range v.lists {
		if !bytes.Equal(list.RawIssuer, c.RawIssuer) || list.CheckSignatureFrom(issuer) != nil {
			continue
		}
		if list.serials[c.SerialNumber.String()] {
			return true, fmt.Errorf("certificate revoked: serial number %s of \"%s\"", c.SerialNumber, DN(c.RawIssuer))
		}
		covered = covered || !now.Before(list.ThisUpdate) && (list.NextUpdate.IsZero() || now.Before(list.NextUpdate)) && list.covers(c)
	}
	return covered, nil
}

// checkRevocation requires, as OpenSSL does, a current list from the issuer.
func (v *Verifier) checkRevocation(c, issuer *x509.Certificate, now time.Time) error {
	covered, err := v.lookUp(c, issuer, now)
	if !covered {
		return fmt.Errorf("no current certificate revocation list of \"%s\" covers serial number %s", DN(c.RawIssuer), c.SerialNumber)
	}
	return err
}
