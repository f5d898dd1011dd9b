package ddl

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
)

// createStatistics creates an extended statistics object, which the next ANALYZE fills.
func (x objectDDL) createStatistics(u *logical.CreateStatistics) error {
	o := u.Object
	if err := x.lock(o.Relation, kv.ShareUpdateExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(o.Relation)
	if r == nil {
		return ErrChanged
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if err := x.mayCreate(o.Schema); err != nil {
		return err
	}
	if o.Name == "" {
		parts := sliceutil.Map(o.Columns, func(c int16) string { return r.Columns[c-1].Name })
		for range o.Exprs {
			parts = append(parts, "expr")
		}
		o.Name = x.chooseStatisticsName(&o, r.Name, strings.Join(parts, "_"))
	}
	taken, err := x.claimName(o.Lookup())
	if err != nil {
		return err
	}
	if taken && u.IfNotExists {
		x.notice(pgerr.DuplicateObject, "statistics object \"%s\" already exists, skipping", o.Name)
		return nil
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "statistics object \"%s\" already exists", o.Name)
	}
	o.Owner = x.User
	if o.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &o); err != nil {
		return err
	}
	return x.copyComment(o.ID(), u.Comment)
}

func (x objectDDL) chooseStatisticsName(o *desc.StatisticsObject, table, columns string) string {
	for n := 0; ; n++ {
		label := "stat"
		if n > 0 {
			label += strconv.Itoa(n)
		}
		name := desc.MakeName(table, columns, label)
		if x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassStatisticsObject, Namespace: o.Schema, Name: name}) == nil {
			return name
		}
	}
}

func (x objectDDL) alterStatistics(u *logical.AlterStatistics) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	return x.changeSchemaObject(u.Object, func(p desc.PlacedObject) error {
		o := p.(*desc.StatisticsObject)
		if o.Target = &u.Target; u.Target < 0 {
			o.Target = nil
		}
		return nil
	})
}

// retypeStatistics binds the expressions of r's statistics objects again if they refer to a column whose type has
// changed.
func (x objectDDL) retypeStatistics(old, r *desc.Relation, binder, was *bind.Binder,
	mentions func(stored string) bool) error {
	for found := range x.Writer.Snapshot().All(desc.ClassStatisticsObject) {
		o := found.(*desc.StatisticsObject)
		if o.Relation != r.OID || !slices.ContainsFunc(o.Exprs, func(e desc.StatisticsExpr) bool { return mentions(e.Expr) }) {
			continue
		}
		c := *o
		c.Exprs = slices.Clone(o.Exprs)
		for i := range c.Exprs {
			text, e, _, err := binder.Retyped(was, c.Exprs[i].Expr, old, r, false)
			if err != nil {
				return err
			}
			c.Exprs[i] = desc.StatisticsExpr{Expr: text, Type: e.Type().OID, Collation: e.Collation()}
		}
		if err := x.Writer.Put(x.Context, &c); err != nil {
			return err
		}
	}
	return nil
}
