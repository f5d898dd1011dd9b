package api

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"

	"datapunk/catalog/desc"
)

// IsKey reports whether a credential is an API key, and not a token.
func IsKey(credential string) bool { return strings.HasPrefix(credential, keyPrefix) }

// KeyName returns the name of the client's API key, or "".
func (id Identity) KeyName() string { return id.key.name }

// LendKey returns an API key that is not stored, and is valid in this database on this node until it is revoked.
// The key is empty if the role does not exist. The name labels its usage.
func (e *Endpoint) LendKey(role, name string) (text string, revoke func()) {
	account := e.Catalog.Find(desc.Lookup{Class: desc.ClassRole, Name: role})
	if account == nil {
		return "", nil
	}
	text = keyPrefix + rand.Text()
	hash, lent := sha256.Sum256([]byte(text)), e.lent
	lent.Store(hash, key{name: name, role: account.ID().OID})
	return text, func() { lent.Delete(hash) }
}

func (e *Endpoint) lookUpKey(hash keyHash) (key, bool) {
	if k, found := e.Config.keys[hash]; found {
		return k, true
	}
	k, found := e.lent.Load(hash)
	lent, _ := k.(key)
	return lent, found
}
