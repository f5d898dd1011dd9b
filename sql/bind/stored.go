package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// storedQuery gives a query as the catalog keeps it, and what it depends on.
func (b *Binder) storedQuery(q *logical.Query) (string, []desc.Need, error) {
	text, needs, err := deparse.StoredQuery(q)
	return text, b.existing(needs), err
}

// storedRule does the same for a condition and actions.
func (b *Binder) storedRule(cond expr.Expr, actions []*logical.Query, rows *deparse.RuleRows) (string, []string, []desc.Need, error) {
	text, list, needs, err := deparse.StoredRule(cond, actions, rows)
	return text, list, b.existing(needs), err
}

// existing leaves out relations that are not there: a regclass may be any number.
func (b *Binder) existing(needs []desc.Need) []desc.Need {
	return slices.DeleteFunc(needs, func(n desc.Need) bool {
		return n.On.Class == desc.ClassRelation && b.Catalog.Relation(n.On.OID) == nil
	})
}

// uncheckedDomains reads the constants of stored definitions. They satisfied their domains when they were stored. A domain's
// checks are the only user code that the input of a value runs, so with this type binding a definition runs none (B4).
type uncheckedDomains struct{ format.Names }

func (uncheckedDomains) CheckDomain(*types.Type, *vector.Vector, []int32) error { return nil }
