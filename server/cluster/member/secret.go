package member

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"datapunk/cluster/trust"
	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/kv"
)

// The authority and the node key give access to all of the cluster's data, so an encrypted node seals them. It uses the master key
// instead of a data key, because the authority's file may have to be copied to another member.

// readSecret returns the contents of a key file, sealed or not. damaged makes the error for one that cannot be decrypted.
func readSecret(dir, name string, damaged func(reason string) *kv.CorruptionError) ([]byte, error) {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil || !crypt.Sealed(text) {
		return text, err
	}
	if text, err = crypt.Of(dir).Keys().Unseal(name, text); err != nil {
		return nil, damaged(err.Error())
	}
	return text, nil
}

// writeSecret replaces a key file atomically and durably.
func writeSecret(dir, name string, text []byte) error {
	if keys := crypt.Of(dir).Keys(); keys != nil {
		text = keys.Seal(name, text)
	}
	return durable.WriteFile(filepath.Join(dir, name), text, 0o600)
}

func readAuthority(dir string) (*trust.Authority, error) {
	text, err := readSecret(dir, authorityFile, corruptAuthority)
	if err != nil {
		return nil, err
	}
	a, err := trust.Parse(text)
	if err != nil {
		return nil, corruptAuthority(err.Error())
	}
	return a, nil
}

func writeAuthority(dir string, a *trust.Authority) error {
	text, err := a.PEM()
	if err != nil {
		return err
	}
	return writeSecret(dir, authorityFile, text)
}

// sealSecrets writes the key files again with the current master key, if there is one.
func sealSecrets(dir string, a *trust.Authority) error {
	if crypt.Of(dir).Keys() == nil {
		return nil
	}
	keys, err := readNodeKeys(dir)
	switch {
	case err == nil:
		err = writeNodeKeys(dir, keys)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, kv.ErrCorrupt): // the next pin writes it
		err = nil
	}
	return errors.Join(err, writeAuthority(dir, a))
}

// reseal follows a rotation of the master key, so that the old one no longer opens the key files.
func (k *keyring) reseal() error {
	k.changing.Lock()
	defer k.changing.Unlock()
	master := crypt.Of(k.dir).Keys().ID()
	if master == k.sealedWith {
		return nil
	}
	err := sealSecrets(k.dir, k.Load().authority)
	if err == nil {
		k.sealedWith = master
	}
	return err
}
