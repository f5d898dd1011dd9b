package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/xdg-go/scram"
)

// maxProofIterations bounds the work that a stranger can ask of Proves.
const maxProofIterations = 100_000

// Proof shows that its sender has a verifier, to someone who has the password. It reveals as much as a login does, and cannot be used for one.
func Proof(verifier, challenge string) string {
	if c := parse(verifier); c != nil {
		return fmt.Sprintf("%d:%s:%s", c.Iters, base64.StdEncoding.EncodeToString([]byte(c.Salt)), sign(c.ServerKey, challenge))
	} else if IsMD5(verifier) {
		return sign([]byte(verifier), challenge)
	}
	return ""
}

// Proves reports whether a Proof comes from a verifier of a role's password.
func Proves(proof, challenge, role, password string) bool {
	if password == "" {
		return false
	}
	want := Proof(HashMD5(role, password), challenge) // the password may be given as a verifier
	if fields := strings.Split(proof, ":"); len(fields) == 3 && !IsSCRAM(password) {
		iterations, _ := strconv.Atoi(fields[0])
		salt, err := base64.StdEncoding.DecodeString(fields[1])
		if err != nil || iterations < 1 || iterations > maxProofIterations {
			return false
		}
		keys, err := stored(password, scram.KeyFactors{Salt: string(salt), Iters: iterations})
		if err != nil {
			return false
		}
		want = fields[0] + ":" + fields[1] + ":" + sign(keys.ServerKey, challenge)
	}
	return want != "" && hmac.Equal([]byte(proof), []byte(want))
}

// sign has a prefix with which no message of SCRAM begins.
func sign(key []byte, challenge string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("datapunk proof " + challenge))
	return fmt.Sprintf("%x", mac.Sum(nil))
}
