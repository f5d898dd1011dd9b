package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// mergeVerbs returns the actions of a MERGE that needs these privileges.
func mergeVerbs(needs desc.Privilege) (verbs []string) {
	for i, privilege := range []desc.Privilege{desc.Update, desc.Insert, desc.Delete} {
		if needs&privilege != 0 {
			verbs = append(verbs, [...]string{"update", "insert into", "delete from"}[i])
		}
	}
	return verbs
}

// mergeView returns what a MERGE into a view changes: the first view with INSTEAD OF triggers for its actions, or the base table.
func (b *Binder) mergeView(q *query, view *desc.Relation, n *pg.RangeVar, needs desc.Privilege) (*logical.TableRef, error) {
	verbs := mergeVerbs(needs)
	untriggered := b.withoutTrigger(view, verbs)
	if b.asIs || len(untriggered) == 0 {
		b.UseRelation(view.OID, kv.RowExclusive)
		return b.targetRef(q, view, n, needs)
	}
	v, err := b.writeThrough(q, view, untriggered[0], needs)
	if err != nil {
		e := pgerr.Of(err)
		if hint, _, ok := strings.Cut(e.Hint, " or an unconditional"); ok { // MERGE does not apply rules
			e.Hint = strings.Replace(hint, " the view,", " the view using MERGE,", 1) + "."
		}
		return nil, e
	}
	for _, l := range v.levels {
		if hasEnabledRules(l.rel) || l.rel.Kind == desc.ForeignTable || l.rel.OID < desc.FirstUser {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", l.rel.Name).
				WithDetail("MERGE is not supported for foreign tables, system catalogs, or relations with rules.")
		}
		if n := len(b.withoutTrigger(l.rel, verbs)); n > 0 && n < len(verbs) {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot merge into view \"%s\"", l.rel.Name).
				WithDetail("MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.").
				WithHint("To enable merging into the view, either provide a full set of INSTEAD OF triggers " +
					"or drop the existing INSTEAD OF triggers.")
		}
	}
	v.merges = true
	if needs&desc.Insert != 0 {
		err = v.fixedDefault()
	}
	return v.old.table, err
}

// withoutTrigger returns the verbs for which a relation has no INSTEAD OF trigger.
func (b *Binder) withoutTrigger(rel *desc.Relation, verbs []string) []string {
	return slices.DeleteFunc(slices.Clone(verbs), func(verb string) bool { return b.insteadOf(rel, verb) })
}

// mergeRows returns the FROM item that supplies the rows of a MERGE's target.
func (b *Binder) mergeRows(q *query, t *logical.TableRef, n *pg.RangeVar) (logical.FromItem, error) {
	switch {
	case t.Relation.Kind != desc.ViewKind:
		return t, nil
	case q.through == nil:
		return b.targetViewRef(&scope{q: q}, t, n)
	}
	// The conditions of the outer views filter the rows before the join.
	rows := q.through.old.view
	for _, w := range q.through.old.where {
		filter := &logical.Query{From: []logical.FromItem{rows}, Where: w.Expr, Volatile: q.volatile}
		for _, c := range t.Cols {
			filter.Targets = append(filter.Targets, logical.Target{ID: c.ID, Name: c.Name, Expr: logical.ColumnExpr(c)})
		}
		rows = &logical.SubqueryRef{Query: filter, Alias: w.View.Name, Cols: t.Cols, Barrier: true}
	}
	return rows, nil
}
