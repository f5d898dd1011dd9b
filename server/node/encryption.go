package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"datapunk/internal/crypt"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
)

// mount makes the directory's keys available until the node stops.
func (n *Node) mount(ctx context.Context) error {
	data, source := n.options.Data, n.options.Encryption
	if !source.Given() {
		_, err := crypt.Load(ctx, data, source) // refuses an encrypted directory
		if err == nil {
			n.directory = crypt.Mount(data, nil)
		}
		return err
	}
	if err := source.CheckOutside(data); err != nil {
		return err
	}
	if member.Is(data) {
		held, err := member.Lock(data)
		if err != nil {
			return err
		}
		defer held.Close()
	} else if n.options.Join == "" {
		if err := n.mayCreate(ctx); err != nil {
			return err
		}
	}
	held, err := store.Lock(n.options.FS, data)
	if errors.Is(err, kv.ErrInUse) {
		return fmt.Errorf("the directory %s is used by another node", data)
	} else if err != nil {
		return err
	}
	defer held.Close()
	keys, err := n.openKeyring(ctx)
	if err == nil {
		n.directory = crypt.Mount(data, keys)
	}
	return err
}

// openKeyring loads or creates the keyring of the locked directory, and completes a conversion or rotation.
func (n *Node) openKeyring(ctx context.Context) (*crypt.Keyring, error) {
	data, source := n.options.Data, n.options.Encryption
	keys, err := crypt.Load(ctx, data, source)
	first := keys == nil && err == nil
	if first {
		keys, err = newKeyring(ctx, source)
	}
	if err == nil && (first || keys.Status().Converting) {
		n.journal.Printf("encrypting %s with key %s", data, keys.ID())
		err = store.Encrypt(ctx, n.options.FS, data, keys, member.Is(data) || n.options.Join != "")
	}
	if err == nil && keys.Superseded() {
		n.journal.Printf("replacing encryption key %s", keys.ID())
		err = keys.Rotate(ctx, data, time.Now())
	}
	return keys, err
}

// newKeyring reads the source twice: a command that generates keys would make the data unreadable at the next start.
func newKeyring(ctx context.Context, source crypt.Source) (*crypt.Keyring, error) {
	first, err := crypt.New(ctx, source, time.Now())
	if err != nil {
		return nil, err
	}
	keys, err := crypt.New(ctx, source, time.Now())
	if err == nil && keys.ID() != first.ID() {
		return nil, errors.New("the encryption key command must print the same key each time")
	}
	return keys, err
}

// Reencrypt implements encryption.Monitor.
func (m monitor) Reencrypt(ctx context.Context) error {
	t, outdated := m.s.tablespaces, m.s.directory.Keys().EarlierDataKeys()
	if err := t.Reencrypt(ctx, kv.MetaGroup, m.s.db, outdated); err != nil {
		return err
	}
	return m.s.raftGroups.AwaitEachStore(ctx, func(ctx context.Context, s *raftgroup.Store) error {
		return t.Reencrypt(ctx, s.Group, s.DB, outdated)
	})
}
