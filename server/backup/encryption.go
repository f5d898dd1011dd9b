package backup

import (
	"context"
	"errors"
	"path"
	"slices"

	"datapunk/internal/crypt"
	"datapunk/internal/pgerr"
)

// keysFolder has the links from each master key to the one before it (crypt.Keyring.Links).
const keysFolder = "keys"

// Open finds a target, which is encrypted with the node's key if it has one.
func (k *Keeper) Open(name string) (*Target, error) {
	t, err := Open(name)
	if err == nil {
		t.Keys = k.Keys
	}
	return t, err
}

// digester returns the function that names chunks, and the ID of its key. A plain hash would confirm a guess of their contents.
func (t *Target) digester() (key string, _ func([]byte) string) {
	if t.Keys == nil {
		return "", digest
	}
	return t.Keys.Digester()
}

// encrypt seals an object, and makes sure that its key also opens the earlier ones (K1).
func (t *Target) encrypt(ctx context.Context, name string, data []byte) ([]byte, error) {
	if t.Keys == nil {
		return data, nil
	}
	sealed, key := t.Keys.Seal(name, data), t.Keys.ID()
	if t.linked.Load() == key {
		return sealed, nil
	}
	present, err := t.names(ctx, keysFolder)
	for link, content := range t.Keys.Links() {
		if link = keysFolder + "/" + link; err == nil && !slices.Contains(present, link) {
			err = t.put(ctx, link, content)
		}
	}
	if err == nil {
		t.linked.Store(key)
	}
	return sealed, err
}

// decrypt opens an object if it is sealed. A missing key is not damage, which a restore would work around.
func (t *Target) decrypt(ctx context.Context, name string, stored []byte) ([]byte, error) {
	if !crypt.Sealed(stored) {
		return stored, nil
	}
	data, err := t.Keys.Unseal(name, stored)
	if _, missing := errors.AsType[*crypt.KeyError](err); missing && t.Keys != nil {
		if err := t.followLinks(ctx); err != nil {
			return nil, err
		}
		data, err = t.Keys.Unseal(name, stored)
	}
	if wrong, ok := errors.AsType[*crypt.KeyError](err); ok {
		wrong.What += " of " + t.Name
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, wrong.Error())
	} else if err != nil {
		return nil, t.damaged(name, "has been altered")
	}
	return data, nil
}

func (t *Target) followLinks(ctx context.Context) error {
	names, err := t.names(ctx, keysFolder)
	links := map[string][]byte{}
	for _, name := range names {
		if links[path.Base(name)], err = t.get(ctx, name); err != nil {
			return err
		}
	}
	t.Keys.Follow(links)
	return err
}
