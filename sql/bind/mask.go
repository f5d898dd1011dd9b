package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/types"
)

// Column masking replaces a relation in FROM by a subquery that computes the masks. The raw columns are in no scope of the statement,
// so no rewrite that preserves its meaning can pass them to one of its expressions (decision 050).

// masksOf returns the masks that apply to a relation here: those of the role that runs the statement, or of the view's owner.
func (b *Binder) masksOf(rel *desc.Relation) mask.Rules {
	if !b.Inline || b.Internal || b.Masking == nil || rel.OID < desc.FirstUser {
		return nil
	}
	p := b.Masking.MaskPolicy(b.Catalog)
	if !p.Masks(b.caller) && !p.Masks(b.User) {
		return nil
	}
	// A row policy decides by raw values if its owner could read them.
	if len(b.policing) > 0 {
		if owner := b.Catalog.Relation(b.policing[len(b.policing)-1]).Owner; !p.Masks(owner) && privilege.ReadsAll(b.Catalog, owner, rel) {
			return nil
		}
	}
	return p.Of(rel)
}

// maskedWrite returns the error for a write to a masked relation, whose constraints and triggers would see raw values.
func maskedWrite(rel *desc.Relation) error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "a masked role cannot change relation \"%s\"", rel.Name).WithDetail("The relation has masked columns.")
}

// applyMasks replaces the columns of src, which reads rel, by their masked values.
func (b *Binder) applyMasks(q *query, rel *desc.Relation, src *source, need *logical.Need) error {
	rules := b.masksOf(rel)
	if len(rules) == 0 {
		return nil
	}
	inner := b.newQuery(nil)
	values, err := b.maskedValues(inner, rel, src.cols, rules)
	if err != nil {
		return err
	}
	inner.out.From, inner.out.Volatile = []logical.FromItem{src.item}, inner.volatile
	ref := &logical.SubqueryRef{Query: inner.out, Alias: aliasOf(src.item), Aliased: true, Row: b.Catalog.Type(rel.RowType)}
	for i, c := range src.cols {
		c.ID = b.newColumn(q)
		ref.Cols = append(ref.Cols, c)
		inner.out.Targets = append(inner.out.Targets, logical.Target{ID: c.ID, Name: c.Name, Expr: values[i]})
	}
	b.mentioned(rel, ref.Cols, need)
	if b.needs.masked == nil {
		b.needs.masked = map[logical.FromItem]*desc.Relation{}
	}
	b.needs.masked[ref], src.item, src.cols = rel, ref, ref.Cols
	return nil
}

// beneathMasks returns the item that applyMasks has wrapped, or else the item itself.
func (ac *accessTracker) beneathMasks(item logical.FromItem) logical.FromItem {
	if ac.needs.masked[item] != nil {
		return item.(*logical.SubqueryRef).Query.From[0]
	}
	return item
}

// maskedValues returns what a masked role reads for each of the raw columns.
func (b *Binder) maskedValues(q *query, rel *desc.Relation, raw []logical.Col, rules mask.Rules) ([]expr.Expr, error) {
	values := make([]expr.Expr, len(raw))
	for i, c := range raw {
		values[i] = logical.ColumnExpr(c)
		if c.Number < 0 && c.Type == types.Tid { // it is derived from the primary key
			values[i] = nullOf(c)
		}
		rule, found := rules[c.Number]
		if !found || rule.Origin == mask.Generated {
			continue
		}
		e, err := b.maskValue(q, rel, raw, c, rule)
		if err != nil && rule.Imposed {
			e = nullOf(c)
		} else if err != nil {
			cause := pgerr.Of(err)
			e := pgerr.Newf(cause.Code, "invalid mask of column \"%s\" of relation \"%s\": %s", rel.Columns[c.Number-1].Name, rel.Name, cause.Message)
			e.Hint = cause.Hint
			return nil, e
		}
		values[i] = conceal(e, rel, c)
	}
	for i, c := range raw {
		if rules[c.Number].Origin != mask.Generated {
			continue
		}
		e, err := b.Stored(rel.Columns[c.Number-1].Default, raw)
		if err == nil {
			e, err = b.Coerce(over(e, raw, values), c.Type, c.Mod, types.Explicit, -1)
		}
		if err != nil {
			return nil, err
		}
		values[i] = conceal(e, rel, c)
	}
	return values, nil
}

func nullOf(c logical.Col) expr.Expr {
	null := expr.NullConst(c.Type)
	null.Typing = expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}
	return null
}

// maskValue binds the rule of one column. Names are resolved in pg_catalog alone, whatever the reader's search path is.
func (b *Binder) maskValue(q *query, rel *desc.Relation, raw []logical.Col, c logical.Col, rule mask.Rule) (expr.Expr, error) {
	switch rule.Origin {
	case mask.Materialized:
		return nullOf(c), nil
	case mask.ByDefault:
		e, err := b.defaultOf(rel, c.Number)
		if err != nil || expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile }) {
			return nullOf(c), err
		}
		return e, nil
	}
	node, err := parser.StoredExpr(rule.Expression)
	if err != nil {
		return nil, err
	}
	row := &source{name: rule.Table.Name, schema: rule.Table.Schema, visible: true, named: true, reach: true}
	for _, col := range raw {
		switch {
		case rule.Origin == mask.Tagged && col.ID == c.ID:
			col.Name = mask.Placeholder
		case rule.Origin == mask.Tagged || col.Number < 0:
			continue
		default:
			col.Name = rel.Columns[col.Number-1].Name
		}
		row.cols = append(row.cols, col)
	}
	inner := b.fork()
	inner.SearchPath, inner.stored, inner.sql = []types.OID{types.PgCatalog}, false, rule.Expression
	inner.User, inner.caller, inner.TempSchema = rule.Table.Owner, rule.Table.Owner, 0
	inner.ofRelation, inner.home = byColumn[relationColumn]{}, byColumn[*query]{}
	inner.params, inner.Infer, inner.Routine, inner.Variables, inner.NullEquals = nil, false, nil, nil, false
	inner.viewDepth++
	for _, col := range raw {
		inner.home.set(col.ID, q)
	}
	q.clause = inMask
	e, err := inner.expr(&scope{q: q, items: []*source{row}, noOuter: true}, node)
	if err == nil {
		e, err = inner.Coerce(e, c.Type, c.Mod, types.Explicit, -1)
	}
	b.nextID, b.useList = inner.nextID, inner.useList
	if err != nil {
		return nil, err
	}
	return e, checkMaskFunctions(e)
}

// checkMaskFunctions refuses a function whose body the reader could redirect by its search path.
func checkMaskFunctions(e expr.Expr) (err error) {
	expr.Calls(e, func(f *function.Func) bool {
		if f.OID >= desc.FirstUser && (f.Language == routine.PLpgSQL || f.Language >= desc.FirstUser || f.Language == routine.SQL && f.Body == nil) &&
			!slices.ContainsFunc(f.Config, func(c string) bool { return strings.HasPrefix(c, "search_path=") }) {
			err = pgerr.Newf(pgerr.InvalidFunctionDefinition, "function %s depends on the reader's search path", f.Name).
				WithHint("Use ALTER FUNCTION ... SET search_path = pg_catalog, pg_temp.")
		}
		return err != nil
	})
	return err
}

// conceal casts a mask to its column's type, and hides its errors from the reader, since they may quote raw values.
func conceal(e expr.Expr, rel *desc.Relation, c logical.Col) expr.Expr {
	name := expr.NewConst(types.Text, rel.Name+"."+rel.Columns[c.Number-1].Name)
	return &expr.Call{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, Func: expr.Masked, Args: []expr.Expr{e, name}}
}

// CheckMasks reports why a masked role could not read a relation through rules.
func (b *Binder) CheckMasks(rel *desc.Relation, rules mask.Rules) error {
	q := b.newQuery(nil)
	t, err := b.tableRef(q, rel, nil)
	if b.Inline = true; err == nil {
		_, err = b.maskedValues(q, rel, t.Cols, rules)
	}
	return err
}
