package auth

import (
	"crypto/hmac"
	"crypto/md5"
	"fmt"
	"io"
)

func md5Text(text string) string { return fmt.Sprintf("md5%x", md5.Sum([]byte(text))) }

// IsMD5 reports whether a verifier is the MD5 hash of a password and a role's name.
func IsMD5(verifier string) bool { return md5Pattern.MatchString(verifier) }

// HashMD5 returns the MD5 verifier of a password, for password_encryption = md5. A verifier is returned as it is.
func HashMD5(role, password string) string {
	if IsSCRAM(password) || IsMD5(password) {
		return password
	}
	return md5Text(password + role)
}

// MD5Challenge is PostgreSQL's md5 authentication: the client hashes the verifier with a random salt.
type MD5Challenge struct {
	Salt     [4]byte
	verifier string
}

// NewMD5Exchange begins the authentication of a role that has an MD5 verifier.
func NewMD5Exchange(verifier string, entropy io.Reader) (*Exchange, error) {
	c := &MD5Challenge{verifier: verifier}
	_, err := io.ReadFull(entropy, c.Salt[:])
	return &Exchange{MD5: c}, err
}

// Accepts reports whether a response proves that the client knows the password.
func (c *MD5Challenge) Accepts(response string) bool {
	return hmac.Equal([]byte(response), []byte(md5Text(c.verifier[len("md5"):]+string(c.Salt[:]))))
}
