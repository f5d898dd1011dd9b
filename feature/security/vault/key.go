package vault

import (
	"encoding/hex"
	"fmt"
	"strings"

	siv "github.com/tink-crypto/tink-go/v2/daead/subtle"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// key is a row of vault.keys as one role sees it.
type key struct {
	id, root string
	wrapped  []byte // nil if it is destroyed
	granted  bool
	cipher   *siv.AESSIV // set by unlock
}

func randomBytes(s ext.Session, n int) []byte {
	b := make([]byte, n)
	s.Env().Random.Bytes(b)
	return b
}

func formatUUID(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// parseUUID returns nil for another text.
func parseUUID(text string) []byte {
	if b, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(b) == 16 {
		return b
	}
	return nil
}

func newUUID(s ext.Session) string {
	b := randomBytes(s, 16)
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return formatUUID(b)
}

func keyOf(r ext.Row) *key {
	wrapped, _ := r[2].([]byte)
	return &key{id: r.Text(0), root: r.Text(1), wrapped: wrapped}
}

// findKey returns the key with an ID or name. If there is none, the error is UndefinedObject.
func findKey(s ext.Session, name string, role types.OID) (*key, error) {
	const query = `SELECT id, root_key_id, wrapped, EXISTS (SELECT FROM vault.key_grants WHERE key_id = id AND pg_has_role($2::oid, grantee, 'USAGE'))
		FROM vault.keys WHERE `
	sql := query + "name = $1"
	if parseUUID(name) != nil {
		sql = query + "id = $1::uuid"
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	rows, err := s.System(sql, name, role)
	if err != nil {
		return nil, err
	} else if rows == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "vault key \"%s\" does not exist", name)
	}
	k := keyOf(rows[0])
	k.granted = rows[0].Bool(3) || privilege.Superuser(snapshot, role)
	return k, nil
}

func isMissing(err error) bool { return err != nil && pgerr.Of(err).Code == pgerr.UndefinedObject }

// grantedKey is findKey for a key that the role has to hold.
func grantedKey(s ext.Session, name string, role types.OID) (*key, error) {
	k, err := findKey(s, name, role)
	if err == nil && !k.granted {
		who, _ := s.Env().Names.RoleName(role)
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for vault key %s", name).WithHint("Role \"%s\" needs vault.grant_key.", who)
	}
	return k, err
}

func grantedKeyID(s ext.Session, name string) (string, error) {
	k, err := grantedKey(s, name, s.User().OID)
	if err != nil {
		return "", err
	} else if k.id == secretsKey {
		return "", pgerr.New(pgerr.InvalidParameterValue, "the default key of secrets cannot be granted or destroyed")
	}
	return k.id, nil
}

func (k *key) unlock(s ext.Session) error {
	if k.cipher != nil {
		return nil
	} else if k.wrapped == nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "vault key %s was destroyed", k.id)
	}
	roots, err := loadRoots(s, false)
	if err != nil {
		return err
	}
	raw, err := roots.unwrap(k)
	if err == nil {
		k.cipher, err = siv.NewAESSIV(raw)
	}
	return err
}

// storeKey adds a random key, unless the ID is taken. It fails under a wrong root key, which would split the vault in two.
func storeKey(s ext.Session, id string, name any) error {
	if _, err := s.System("SELECT pg_advisory_xact_lock_shared('vault.keys'::regclass::int, 0)"); err != nil {
		return err
	}
	roots, err := loadRoots(s, false)
	if err != nil {
		return err
	}
	other, err := s.System("SELECT id, root_key_id, wrapped FROM vault.keys WHERE wrapped IS NOT NULL LIMIT 1")
	if err == nil && other != nil {
		_, err = roots.unwrap(keyOf(other[0]))
	}
	if err != nil {
		return err
	}
	wrapped, err := roots[0].EncryptDeterministically(randomBytes(s, siv.AESSIVKeySize), []byte(id))
	if err == nil {
		_, err = s.System("INSERT INTO vault.keys VALUES ($1::uuid, $2, $3, $4) ON CONFLICT (id) DO NOTHING", id, name, roots[0].id, wrapped)
	}
	return err
}

func createKey(s ext.Session, args ext.Row) (any, error) {
	if args[0] == "" || parseUUID(args.Text(0)) != nil {
		return nil, pgerr.New(pgerr.InvalidName, "the name of a key cannot be empty or a UUID")
	}
	id := newUUID(s)
	if err := storeKey(s, id, args[0]); err != nil {
		return nil, err
	}
	_, err := s.System("INSERT INTO vault.key_grants VALUES ($1::uuid, $2::oid)", id, s.User().OID)
	return id, err
}

// rotateRootKey wraps all data keys with the current root key, after waiting for transactions that have created one.
func rotateRootKey(s ext.Session, _ ext.Row) (any, error) {
	if err := extsql.NeedReadCommitted(s, "rotating the root key"); err != nil {
		return nil, err
	}
	if _, err := s.System("SELECT pg_advisory_xact_lock('vault.keys'::regclass::int, 0)"); err != nil {
		return nil, err
	}
	roots, err := loadRoots(s, true)
	if err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT id, root_key_id, wrapped FROM vault.keys WHERE root_key_id <> $1 FOR NO KEY UPDATE", roots[0].id)
	for _, r := range rows {
		k := keyOf(r)
		raw, err := roots.unwrap(k)
		if err != nil {
			return nil, err
		}
		if k.wrapped, err = roots[0].EncryptDeterministically(raw, []byte(k.id)); err != nil {
			return nil, err
		}
		if _, err := s.System("UPDATE vault.keys SET root_key_id = $2, wrapped = $3 WHERE id = $1::uuid", k.id, roots[0].id, k.wrapped); err != nil {
			return nil, err
		}
	}
	return len(rows), err
}
