package secret

import (
	"regexp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/types"
)

// Provider is that of the security labels of encrypted columns.
const Provider = "pgsodium"

// NamesEncryptedTable reports whether a statement has the name of a table with encrypted columns, of one of its partitions, or of
// a view over them.
func NamesEncryptedTable(c catalog.Snapshot, sql string) bool {
	labels := label.All(c, Provider)
	if len(labels) == 0 {
		return false
	}
	type memoKey struct{}
	return c.Memo(memoKey{}, func() any {
		var names []string
		for _, r := range withViews(c, labels) {
			names = append(names, regexp.QuoteMeta(strings.ReplaceAll(r.Name, `"`, `""`)))
		}
		return regexp.MustCompile(`(?i)\W(` + strings.ToValidUTF8(strings.Join(names, "|"), ".") + `)(\W|$)`)
	}).(*regexp.Regexp).MatchString(sql)
}

// withViews returns the labelled tables, their partitions, and the views that read them at any depth.
func withViews(c catalog.Snapshot, labels map[desc.ID]string) map[types.OID]*desc.Relation {
	found := map[types.OID]*desc.Relation{}
	for on := range labels {
		if table := c.Relation(on.OID); table != nil {
			for _, r := range table.InheritanceTree(c) {
				found[r.OID] = r
			}
		}
	}
	isFound := func(n desc.Need) bool { return n.On.Class == desc.ClassRelation && found[n.On.OID] != nil }
	for before := 0; before < len(found); {
		before = len(found)
		for o := range c.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Kind == desc.ViewKind && slices.ContainsFunc(r.Depends, isFound) {
				found[r.OID] = r
			}
		}
	}
	return found
}

// Sealer encrypts copies of a table's rows with the keys of its encrypted columns.
type Sealer interface {
	// Encrypts reports whether a column is encrypted.
	Encrypts(column string) bool
	// Seal encrypts a text with each key in turn.
	Seal(text string) (string, error)
}

// Rows is implemented by the vault's state.
type Rows interface {
	// SealerOf returns nil for a table without encrypted columns.
	SealerOf(ext.Session, *desc.Relation) (Sealer, error)
	// IsSealed reports whether a value of a column is ciphertext.
	IsSealed(value []byte) bool
	// Unseal reverses Sealer.Seal, if the current role has the keys. It returns other texts as they are.
	Unseal(s ext.Session, text string) (string, error)
}

// RowsOf returns the vault's Rows, or nil in a database without the vault.
func RowsOf(s ext.Session) (Rows, error) {
	if installed, err := ext.Installed(s, Extension); !installed {
		return nil, err
	}
	state, err := s.Host().State(Extension)
	rows, _ := state.(Rows)
	return rows, err
}
