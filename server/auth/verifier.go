// Package auth authenticates clients. It implements password verifiers, SCRAM-SHA-256 (RFC 5802, 7677) and md5, and configures
// TLS.
//
// Invariants:
//
//	A1  A password is stored only as a verifier, from which it cannot be recovered.
//	A2  A client cannot distinguish an unknown role from a wrong password. As in PostgreSQL, an md5 challenge does
//	    reveal that a role has an MD5 verifier.
package auth

import (
	"encoding/base64"
	"io"
	"regexp"
	"strconv"

	"github.com/xdg-go/scram"
)

// iterations is the default iteration count of PBKDF2, as in PostgreSQL 15.
const iterations = 4096

// scramPattern matches a SCRAM verifier: iterations, salt, stored key and server key.
var scramPattern = regexp.MustCompile(`^SCRAM-SHA-256\$(\d+):([A-Za-z0-9+/=]+)\$([A-Za-z0-9+/=]{44}):([A-Za-z0-9+/=]{44})$`)

// md5Pattern matches an MD5 verifier, the hash of the password and the role's name. PostgreSQL used these before SCRAM, and pg_dumpall
// may still emit them.
var md5Pattern = regexp.MustCompile(`^md5[0-9a-f]{32}$`)

// Verifier returns what the catalog stores for a role's password (pg_authid.rolpassword), or "" for an empty password. A text
// that already is a verifier, as psql's \password and pg_dumpall send, is returned unchanged. The salt comes from entropy.
func Verifier(role, password string, entropy io.Reader) (string, error) {
	return IteratedVerifier(role, password, iterations, entropy)
}

// IteratedVerifier is Verifier with an iteration count (scram_iterations).
func IteratedVerifier(role, password string, iterations int, entropy io.Reader) (string, error) {
	switch {
	case password == "" || PasswordMatches(password, "") || password == md5Text(role):
		return "", nil
	case scramPattern.MatchString(password) || md5Pattern.MatchString(password):
		return password, nil
	}
	salt := make([]byte, 16)
	if _, err := io.ReadFull(entropy, salt); err != nil {
		return "", err
	}
	c, err := stored(password, scram.KeyFactors{Salt: string(salt), Iters: iterations})
	if err != nil {
		return "", err
	}
	b64 := base64.StdEncoding.EncodeToString
	return "SCRAM-SHA-256$" + strconv.Itoa(iterations) + ":" + b64(salt) + "$" + b64(c.StoredKey) + ":" + b64(c.ServerKey), nil
}

// IsSCRAM reports whether a verifier is one for SCRAM.
func IsSCRAM(verifier string) bool { return scramPattern.MatchString(verifier) }

// stored derives the SCRAM keys of a password.
func stored(password string, factors scram.KeyFactors) (scram.StoredCredentials, error) {
	client, err := scram.SHA256.NewClient("", password, "")
	if err != nil {
		// What SASLprep forbids is hashed as it is, as in PostgreSQL.
		if client, err = scram.SHA256.NewClientUnprepped("", password, ""); err != nil {
			return scram.StoredCredentials{}, err
		}
	}
	return client.GetStoredCredentialsWithError(factors)
}
