package auth

import (
	"crypto"
	_ "crypto/sha3" // registers its hashes
	_ "crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
)

// Object identifiers, and prefixes of them.
const (
	oidRSA           = "1.2.840.113549.1.1."
	oidPSS           = oidRSA + "10"
	oidECDSA         = "1.2.840.10045.4."
	oidSHA1          = "1.3.14.3.2.26"
	oidNISTHash      = "2.16.840.1.101.3.4.2."
	oidNISTSignature = "2.16.840.1.101.3.4.3."
)

// bindingHashes maps signature algorithms, and the digests of RSA-PSS, to the hash for channel binding. SHA-256 replaces MD5 and SHA-1.
var bindingHashes = map[string]crypto.Hash{
	oidRSA + "4": crypto.SHA256, oidRSA + "5": crypto.SHA256, oidECDSA + "1": crypto.SHA256, oidSHA1: crypto.SHA256,
	oidRSA + "14": crypto.SHA224, oidECDSA + "3.1": crypto.SHA224, oidNISTHash + "4": crypto.SHA224,
	oidRSA + "11": crypto.SHA256, oidECDSA + "3.2": crypto.SHA256, oidNISTHash + "1": crypto.SHA256,
	oidRSA + "12": crypto.SHA384, oidECDSA + "3.3": crypto.SHA384, oidNISTHash + "2": crypto.SHA384,
	oidRSA + "13": crypto.SHA512, oidECDSA + "3.4": crypto.SHA512, oidNISTHash + "3": crypto.SHA512,
	oidNISTSignature + "14": crypto.SHA3_256, oidNISTSignature + "15": crypto.SHA3_384, oidNISTSignature + "16": crypto.SHA3_512,
}

// endpointHash returns the tls-server-end-point channel binding of a certificate (RFC 5929, 4.1), or nil if its signature algorithm
// has no known hash, as Ed25519. It reads the algorithm itself, since crypto/x509 knows RSA-PSS only with certain salt lengths.
func endpointHash(der []byte) []byte {
	var certificate struct {
		Signed    asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
	}
	if _, err := asn1.Unmarshal(der, &certificate); err != nil {
		return nil
	}
	oid := certificate.Algorithm.Algorithm.String()
	if oid == oidPSS {
		var parameters struct {
			Hash pkix.AlgorithmIdentifier `asn1:"optional,explicit,tag:0"`
		}
		if _, err := asn1.Unmarshal(certificate.Algorithm.Parameters.FullBytes, &parameters); err != nil {
			return nil
		}
		if oid = parameters.Hash.Algorithm.String(); oid == "" {
			oid = oidSHA1
		}
	}
	algorithm, ok := bindingHashes[oid]
	if !ok {
		return nil
	}
	h := algorithm.New()
	h.Write(der)
	return h.Sum(nil)
}
