package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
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
