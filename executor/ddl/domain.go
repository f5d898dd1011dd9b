package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// nameChecks assigns names and OIDs to the constraints of a new domain.
func (x typeDDL) nameChecks(t *desc.Type) error {
	for i := range t.Domain.Checks {
		c := &t.Domain.Checks[i]
		if c.Name == "" {
			c.Name = x.chooseCheckName(t)
		} else if n := slices.IndexFunc(t.Domain.Checks, func(o desc.Check) bool { return o.Name == c.Name }); n < i {
			return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for domain \"%s\" already exists", c.Name, t.Name)
		}
		var err error
		if c.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	if t.Domain.NotNull {
		return x.nameDomainNotNull(t, t.Domain.NotNullName)
	}
	return nil
}

// chooseCheckName returns a name for a domain's CHECK constraint that is unused in its schema.
func (x typeDDL) chooseCheckName(t *desc.Type) string {
	return desc.ChooseName(t.Name, "", "check", func(name string) bool {
		return x.Writer.Snapshot().HasConstraint(t.Schema, name) || slices.ContainsFunc(t.Domain.Checks, func(c desc.Check) bool { return c.Name == name })
	})
}

func (x typeDDL) alterDomain(u *logical.AlterDomain) error {
	return x.changeType(u.Domain, func(t *desc.Type) error {
		d := t.Domain
		at := slices.IndexFunc(d.Checks, func(c desc.Check) bool { return c.Name == u.Name })
		if at < 0 && x.altersDomainNotNull(t, u) {
			return x.alterDomainNotNull(t, u)
		}
		missing := pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" of domain \"%s\" does not exist", u.Name, t.Name)
		switch u.Action {
		case logical.DomainDefault:
			d.Default, d.DefaultText = u.Default, u.DefaultText
		case logical.DomainNotNull:
			return x.setDomainNotNull(t, u.NotNull, u.Name)
		case logical.AddDomainCheck:
			c := *u.Check
			if c.Name == "" {
				c.Name = x.chooseCheckName(t)
			} else if slices.ContainsFunc(d.Checks, func(o desc.Check) bool { return o.Name == c.Name }) {
				return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for domain \"%s\" already exists", c.Name, t.Name)
			}
			var err error
			if c.OID, err = x.Writer.NewOID(x.Context); err != nil {
				return err
			}
			if err := x.yieldNotNullName(t, c.Name); err != nil {
				return err
			}
			d.Checks = append(d.Checks, c)
			if !c.NotValid {
				return x.checkDomain(t, &c)
			}
		case logical.DropDomainCheck:
			if at < 0 && u.IfExists {
				x.notice(pgerr.SuccessfulCompletion, "constraint \"%s\" of domain \"%s\" does not exist, skipping", u.Name, t.Name)
				return nil
			}
			if at < 0 {
				return missing
			}
			if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: d.Checks[at].OID}); err != nil {
				return err
			}
			d.Checks = slices.Delete(d.Checks, at, at+1)
		case logical.ValidateDomainCheck:
			if at < 0 {
				return missing
			}
			if c := &d.Checks[at]; c.NotValid {
				c.NotValid = false
				return x.checkDomain(t, c)
			}
		case logical.RenameDomainCheck:
			if slices.ContainsFunc(d.Checks, func(c desc.Check) bool { return c.Name == u.New }) {
				return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for domain %s already exists", u.New, x.typeNamed(t.OID))
			}
			d.Checks[at].Name = u.New
			return x.yieldNotNullName(t, u.New)
		}
		return nil
	})
}

// checkDomain validates all stored values of a domain against a CHECK constraint, or against NOT NULL if c is nil.
func (x typeDDL) checkDomain(t *desc.Type, c *desc.Check) error {
	snapshot := x.Writer.Snapshot()
	var allowed *eval.Eval
	if c != nil {
		cols := bind.DomainValue(snapshot, t.Domain)
		var err error
		if allowed, err = x.backfill().Compile(c.Expr, cols, eval.Layout{cols[0].ID: 0}); err != nil {
			return err
		}
	}
	var users []types.OID
	if err := x.alterations().eachColumnOfType(t.OID, func(r *desc.Relation, _ *desc.Column) error {
		users = append(users, r.OID)
		return nil
	}); err != nil {
		return err
	}
	slices.Sort(users)
	for _, oid := range slices.Compact(users) {
		r := snapshot.Relation(oid)
		if r.Kind != desc.Table && r.Kind != desc.MatView {
			continue
		}
		var columns []int
		for i := range r.Columns {
			if r.Columns[i].Dropped {
				continue
			}
			switch typ := snapshot.Type(r.Columns[i].Type); {
			case derivesFrom(typ, t.OID):
				columns = append(columns, i)
			case containsType(typ, t.OID):
				return pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type \"%s\" because column \"%s.%s\" uses it", t.Name, r.Name, r.Columns[i].Name)
			}
		}
		if columns == nil {
			continue
		}
		if err := x.lock(r.OID, kv.ShareMode); err != nil {
			return err
		}
		if err := x.backfill().EachRow(r, func(values []*vector.Vector) error {
			for _, i := range columns {
				if err := x.checkDomainValue(allowed, values[i], r, &r.Columns[i]); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// checkDomainValue validates one value of column c against check, or against NOT NULL if check is nil.
func (x typeDDL) checkDomainValue(check *eval.Eval, v *vector.Vector, r *desc.Relation, c *desc.Column) error {
	if check == nil {
		if !v.Null(0) {
			return nil
		}
		e := pgerr.Newf(pgerr.NotNullViolation, "column \"%s\" of table \"%s\" contains null values", c.Name, r.Name)
		e.Column = c.Name
		return x.tableError(r, e)
	}
	ok, err := check.Run(&vector.Batch{Cols: []*vector.Vector{v}, N: 1}, []int32{0})
	if err != nil || ok.Null(0) || vector.Of[bool](ok)[ok.Index(0)] {
		return err
	}
	e := pgerr.Newf(pgerr.CheckViolation, "column \"%s\" of table \"%s\" contains values that violate the new constraint", c.Name, r.Name)
	e.Column = c.Name
	return x.tableError(r, e)
}

// derivesFrom reports whether t is the given type, or a domain over it at any depth.
func derivesFrom(t *types.Type, domain types.OID) bool {
	for ; t != nil; t = t.Base {
		if t.OID == domain {
			return true
		}
	}
	return false
}

// containsType reports whether the elements, fields or bounds of t include the type part, at any depth.
func containsType(t *types.Type, part types.OID) bool {
	t = t.Root()
	if t.IsArray() {
		return derivesFrom(t.Elem, part) || containsType(t.Elem, part)
	}
	if t.Subtype != nil {
		return derivesFrom(t.Subtype, part) || containsType(t.Subtype, part)
	}
	return slices.ContainsFunc(t.Fields, func(f types.Field) bool { return derivesFrom(f.Type, part) || containsType(f.Type, part) })
}

// removeDomainCheck removes a CHECK constraint from its domain, unless the domain has already been dropped.
func (x typeDDL) removeDomainCheck(oid types.OID) error {
	t := system.DomainOf(x.Writer.Snapshot(), oid)
	if t == nil {
		return nil
	}
	t = t.Clone()
	t.Domain.Checks = slices.DeleteFunc(t.Domain.Checks, func(c desc.Check) bool { return c.OID == oid })
	if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: oid}); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, t)
}
