package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strings"
)

// keys derive from a secret outside the schema auth. Encryption survives a dump. What mac derives differs in each copy of the database.
type keys struct{ cipher, local []byte }

func newKeys(secret, installation string) keys {
	return keys{cipher: sum([]byte(secret), "cipher"), local: sum([]byte(secret), "local", installation)}
}

func sum(key []byte, parts ...string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(strings.Join(parts, "\x00")))
	return h.Sum(nil)
}

// mac returns 64 hexadecimal digits. The first part is the purpose.
func (k keys) mac(parts ...string) string { return hex.EncodeToString(sum(k.local, parts...)) }

// digest is the stored form of a token that is too long to guess.
func digest(token string) string {
	hash := sha256.Sum256([]byte(token))
	return hex.EncodeToString(hash[:])
}

func equal(a, b string) bool { return hmac.Equal([]byte(a), []byte(b)) }

const sealedPrefix = "aes:"

func (k keys) aead() cipher.AEAD {
	block, _ := aes.NewCipher(k.cipher) // cannot fail for 32 bytes
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// seal encrypts a value for the row of an ID.
func (k keys) seal(id, text string) string {
	return sealedPrefix + base64.StdEncoding.EncodeToString(k.aead().Seal(nil, nil, []byte(text), []byte(id)))
}

// open reverses seal. It passes on plain text, as imported rows have it.
func (k keys) open(id, stored string) (string, error) {
	encoded, sealed := strings.CutPrefix(stored, sealedPrefix)
	if strings.HasPrefix(stored, "{") {
		return "", errors.New("a secret in the schema auth was encrypted by Supabase: remove the factor")
	} else if !sealed {
		return stored, nil
	}
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err == nil {
		data, err = k.aead().Open(nil, nil, data, []byte(id))
	}
	if err != nil {
		return "", errors.New("a secret in the schema auth was not encrypted with the key in datapunk_auth.options")
	}
	return string(data), nil
}
