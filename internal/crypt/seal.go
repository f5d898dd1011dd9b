package crypt

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// A sealed message is: magic · ID of the master key · salt · AES-256-GCM with a key derived from that salt.
const (
	sealMagic  = "dpsealed"
	saltBytes  = 32
	sealHeader = len(sealMagic) + idBytes + saltBytes
)

// ErrAltered is returned for a sealed message that fails authentication.
var ErrAltered = errors.New("authentication failed")

// KeyError says that something is encrypted with a master key which is not available.
type KeyError struct {
	What          string
	Needed, Given string // IDs; Given is empty without any key
}

func (e *KeyError) Error() string {
	if e.Given == "" {
		return fmt.Sprintf("%s is encrypted with key %s: give --encryption-key-file or --encryption-key-command", e.What, e.Needed)
	}
	return fmt.Sprintf("wrong encryption key: %s is encrypted with key %s, but the given key is %s", e.What, e.Needed, e.Given)
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func (k key) aead(header []byte) cipher.AEAD {
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(k.derive("message", header)))))
}

func (k key) seal(name string, data []byte) []byte {
	header := slices.Concat([]byte(sealMagic), k.fingerprint(), random(saltBytes))
	return k.aead(header).Seal(header, nil, data, []byte(name))
}

// Sealed reports whether data begins like a result of Seal.
func Sealed(data []byte) bool {
	return len(data) >= sealHeader && bytes.HasPrefix(data, []byte(sealMagic))
}

// Seal encrypts and authenticates a named message with the current master key.
func (k *Keyring) Seal(name string, data []byte) []byte {
	return k.state.Load().master().seal(name, data)
}

// Unseal is the inverse of Seal. Its error is ErrAltered or a *KeyError. k may be nil.
func (k *Keyring) Unseal(name string, sealed []byte) ([]byte, error) {
	if !Sealed(sealed) {
		return nil, ErrAltered
	}
	id := hex.EncodeToString(sealed[len(sealMagic):][:idBytes])
	if !k.Knows(id) {
		return nil, &KeyError{name, id, k.ID()}
	}
	wrapping, _ := k.masters.Load(id)
	data, err := wrapping.(key).aead(sealed[:sealHeader]).Open(nil, nil, sealed[sealHeader:], []byte(name))
	if err != nil {
		return nil, ErrAltered
	}
	return data, nil
}

// Knows reports whether Unseal has the master key of an ID. k may be nil.
func (k *Keyring) Knows(id string) (known bool) {
	if k != nil {
		_, known = k.masters.Load(id)
	}
	return known
}

// Digester returns the ID of the current master key, and an HMAC with it for naming objects by their contents.
func (k *Keyring) Digester() (id string, digest func([]byte) string) {
	master := k.state.Load().master()
	secret := master.derive("digest", nil)
	return master.id(), func(data []byte) string {
		mac := hmac.New(sha256.New, secret)
		mac.Write(data)
		return hex.EncodeToString(mac.Sum(nil))
	}
}

// Links returns each earlier wrapping key sealed with its successor, by the name NEWER-OLDER. With them the current master key
// opens all that the keyring has ever sealed.
func (k *Keyring) Links() map[string][]byte {
	links, history := map[string][]byte{}, k.state.Load().Wrapping
	for i, newer := range history[1:] {
		name := newer.id() + "-" + history[i].id()
		links[name] = newer.seal(name, history[i])
	}
	return links
}

// Follow makes the keys known to which links lead from known keys.
func (k *Keyring) Follow(links map[string][]byte) {
	links = maps.Clone(links)
	for before := -1; before != len(links); {
		before = len(links)
		for name, sealed := range links {
			if older, err := k.Unseal(name, sealed); err == nil {
				k.learn(older)
				delete(links, name)
			}
		}
	}
}
