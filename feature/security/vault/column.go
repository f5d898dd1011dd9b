package vault

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/conceal"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// sealRow is the trigger that encrypts a table's labelled columns.
func sealRow(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	if !f.Before || !f.ForRow || f.New == nil {
		return nil, pgerr.New(pgerr.TriggeredActionException, "vault.seal_row must be fired before INSERT or UPDATE, for each row")
	}
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	table := partition.Root(snapshot, snapshot.Relation(f.Relation))
	row := slices.Clone(f.New)
	for _, r := range rulesOf(snapshot, table) {
		at := slices.Index(f.Columns, r.column)
		if row[at].Null(0) {
			continue
		}
		sealed, err := r.seal(s, table.Owner, f)
		if err != nil {
			return nil, err
		}
		row[at] = vector.New(row[at].Type, 1)
		row[at].SetBytes(0, sealed)
	}
	return row, nil
}

// cell is the value of an encrypted column, with the key and the associated data that its row gives it.
type cell struct {
	value, associated []byte
	key               string
}

func (r *rule) cellOf(s ext.Session, columns []string, row []*vector.Vector) cell {
	if row == nil {
		return cell{}
	}
	values := func(names ...string) ext.Row {
		picked := sliceutil.Map(names, func(name string) *vector.Vector { return row[slices.Index(columns, name)] })
		return ext.RowOf(s.Env().Format, picked, 0)
	}
	c := cell{key: r.key, associated: associatedData(values(r.associated...))}
	if v := row[slices.Index(columns, r.column)]; !v.Null(0) {
		c.value = v.Bytes(0)
	}
	if r.keyColumn != "" {
		c.key = values(r.keyColumn).Text(0)
	}
	return c
}

// seal returns what is stored for a new row. Ciphertext is never encrypted again. The table's owner has to hold the key, or
// anybody could test guesses against a deterministic column by labelling a table of their own.
func (r *rule) seal(s ext.Session, owner types.OID, f *function.Firing) ([]byte, error) {
	old, now := r.cellOf(s, f.Columns, f.Old), r.cellOf(s, f.Columns, f.New)
	if now.key == "" {
		return nil, pgerr.Newf(pgerr.NotNullViolation, "column \"%s\" has no key for column \"%s\"", r.keyColumn, r.column)
	}
	switch e := parseEnvelope(now.value); {
	case e == nil && derivesFrom(now.value, old.value):
		return nil, secret.FromCiphertext(r.column)
	case e == nil:
	case e.mode != r.mode:
		return nil, invalidCiphertext()
	case !bytes.Equal(old.value, now.value):
		return now.value, now.verify(s, e)
	case old.key == now.key && bytes.Equal(old.associated, now.associated):
		return now.value, nil
	default: // moving a value to another key or row could reveal it, so the writer needs the old key
		k, err := grantedKey(s, e.key, s.User().OID)
		if err != nil {
			return nil, err
		}
		if now.value, err = k.open(s, e, old.associated); err != nil {
			return nil, err
		}
	}
	k, err := grantedKey(s, now.key, owner)
	if err != nil {
		return nil, err
	}
	return k.seal(s, r.mode, now.value, now.associated)
}

// derivesFrom recognizes the likes of upper(column) and column || 'x' by the start of the ciphertext. It is for values from
// triggers and variables, which secret.CheckAssignments cannot follow.
func derivesFrom(value, old []byte) bool {
	return parseEnvelope(old) != nil && bytes.Contains(bytes.ToLower(value), bytes.ToLower(old[:len(marker)+2]))
}

// verify checks that a ciphertext belongs in the cell. A restore or a subscriber may store it without having the key.
func (c cell) verify(s ext.Session, e *envelope) error {
	k, err := findKey(s, c.key, s.User().OID)
	switch {
	case isMissing(err):
		return nil
	case err != nil:
		return err
	case k.id != e.key:
		return invalidCiphertext()
	case k.wrapped == nil:
		return nil
	}
	_, err = k.open(s, e, c.associated)
	return err
}

// keyUse identifies a lookup whose result a call site can reuse.
type keyUse struct {
	name      string
	role      types.OID
	statement int64
}

type lastKey struct {
	use keyUse
	key *key
}

// callersKey is grantedKey for the current role, looked up once for consecutive rows.
func callersKey(c *function.Call, name string) (ext.Session, *key, error) {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return nil, nil, err
	}
	use := keyUse{name, s.User().OID, c.Env.Clock.Statement()}
	if last, _ := c.State.(lastKey); last.use == use {
		return s, last.key, nil
	}
	k, err := grantedKey(s, name, use.role)
	if err == nil {
		c.State = lastKey{use, k}
	}
	return s, k, err
}

func encryptValue(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, k, err := callersKey(c, string(args[1].Bytes(args[1].Index(i))))
	if err != nil {
		return err
	}
	sealed, err := k.seal(s, deterministic, args[0].Bytes(args[0].Index(i)), nil)
	out.SetBytes(i, sealed)
	return err
}

func decryptValue(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if args[0].Null(i) {
		out.SetNull(i)
		return nil
	}
	e := parseEnvelope(args[0].Bytes(args[0].Index(i)))
	if e == nil || e.mode == ofSecret {
		return invalidCiphertext()
	}
	if c.Env.Settings.Setting(conceal.Setting) == "on" {
		return conceal.Refusal("encrypted values")
	}
	s, k, err := callersKey(c, e.key)
	if err != nil || k.wrapped == nil {
		out.SetNull(i)
		return err
	}
	plain, err := k.open(s, e, associatedData(ext.RowOf(c.Env.Format, args[1:], i)))
	if c.Return.OID == types.OIDText && (!utf8.Valid(plain) || bytes.IndexByte(plain, 0) >= 0) {
		return pgerr.New(pgerr.CharacterNotInRepertoire, "the decrypted value is not text")
	}
	out.SetBytes(i, plain)
	return err
}

func isEncrypted(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	return ext.SetValue(c.Env.Format, out, i, parseEnvelope(args[0].Bytes(args[0].Index(i))) != nil)
}
