package vault

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
)

var _ secret.Rows = (*rootCache)(nil)

// sealer implements secret.Sealer.
type sealer struct {
	s       ext.Session
	columns []string
	keys    []*key
}

// SealerOf implements secret.Rows.
func (*rootCache) SealerOf(s ext.Session, table *desc.Relation) (secret.Sealer, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	x, root := &sealer{s: s}, partition.Root(c, table)
	for _, r := range rulesOf(c, root) {
		if r.keyColumn != "" { // a bad row may name no key
			return nil, pgerr.Unsupported("recording a rejected row of a table with ENCRYPT WITH KEY COLUMN").
				WithHint("Correct the row, or load \"%s\" without an error table.", table.Name)
		}
		k, err := grantedKey(s, r.key, root.Owner)
		if err != nil {
			return nil, err
		}
		if x.columns = append(x.columns, r.column); !slices.ContainsFunc(x.keys, func(other *key) bool { return other.id == k.id }) {
			x.keys = append(x.keys, k)
		}
	}
	if x.keys == nil {
		return nil, nil
	}
	return x, nil
}

func (x *sealer) Encrypts(column string) bool { return slices.Contains(x.columns, column) }

func (x *sealer) Seal(text string) (_ string, err error) {
	data := []byte(text)
	for _, k := range x.keys {
		if data, err = k.seal(x.s, randomized, data, nil); err != nil {
			return "", err
		}
	}
	return string(data), nil
}

// Unseal implements secret.Rows.
func (*rootCache) Unseal(s ext.Session, text string) (string, error) {
	data := []byte(text)
	for e := parseEnvelope(data); e != nil && e.mode == randomized; e = parseEnvelope(data) {
		k, err := grantedKey(s, e.key, s.User().OID)
		if err == nil {
			data, err = k.open(s, e, nil)
		}
		if err != nil {
			return "", err
		}
	}
	return string(data), nil
}

// IsSealed implements secret.Rows.
func (*rootCache) IsSealed(value []byte) bool { return parseEnvelope(value) != nil }
