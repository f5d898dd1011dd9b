package bind

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// DomainValue returns the column that represents VALUE in a domain's stored checks. It has the collation of the base type.
func DomainValue(s catalog.Snapshot, def *desc.DomainDef) []logical.Col {
	const first = expr.ColumnID(1 << 20)
	base := s.Type(def.Base)
	collation := base.Collation
	if legacyCollations(s) {
		collation = def.Collation
	}
	return []logical.Col{{ID: first, Name: deparse.DomainValue, Type: base, Mod: def.Mod, Collation: collation, Number: 1}}
}

// Default binds the default value of a column.
func (b *Binder) Default(r *desc.Relation, number int16) (expr.Expr, error) {
	if c := r.SharedIdentity(number, b.Catalog.Relation); c != nil {
		return b.nextValue(c.Sequence, b.Catalog.Type(c.Type))
	}
	return b.defaultOf(r, number)
}

// domainsDefault binds a domain's default, for a column without its own.
func (b *Binder) domainsDefault(t *types.Type) (expr.Expr, error) {
	if def := system.Domain(b.Catalog, t.OID); def != nil && def.Default != "" {
		e, err := b.Stored(def.Default, nil)
		if err != nil {
			return nil, err
		}
		return b.Coerce(e, t, -1, types.Assignment, -1)
	}
	return b.convert(expr.NullConst(types.Unknown), t, -1, types.Assignment, -1)
}

// StoreDomainDefault binds a domain's DEFAULT to stored form, and prints it.
func (b *Binder) StoreDomainDefault(name string, def *desc.DomainDef, node *pg.Node) (stored, text string, err error) {
	if c := node.GetAConst(); c != nil && c.Isnull {
		return "", "", nil
	}
	if stored, err = b.StoreDefault(&desc.Column{Name: name, Type: def.Base, Mod: def.Mod}, node); err != nil {
		return "", "", err
	}
	e, err := b.Stored(stored, nil)
	if err == nil {
		text, err = deparse.Show([]expr.Expr{e}, func(expr.ColumnID) string { return "" }, searchPathNames{plainNames{b}}, 0)
	}
	return stored, text, err
}

// searchPathNames names types as the search path finds them.
type searchPathNames struct{ plainNames }

func (n searchPathNames) Type(t *types.Type, mod int32) string { return n.b.FormatTypeMod(t, mod) }

func (n searchPathNames) Function(f *function.Func) string {
	if slices.Contains(n.b.LookupFunctions(f.Name), f) {
		return format.QuoteIdent(f.Name)
	}
	return n.plainNames.Function(f)
}

// hasConstraints reports whether a type is a domain that has or inherits a constraint.
func (b *Binder) hasConstraints(t *types.Type) bool {
	for ; t.Kind == types.Domain; t = t.Base {
		if d, _ := b.Catalog.Get(desc.ClassType, t.OID).(*desc.Type); t.NotNull || d != nil && len(d.Domain.Checks) > 0 {
			return true
		}
	}
	return false
}
