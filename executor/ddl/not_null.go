package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
)

// nameDomainNotNull names the NOT NULL constraint of a domain, and chooses a name if none is given.
func (x typeDDL) nameDomainNotNull(t *desc.Type, name string) error {
	if t.Domain.NotNullName = name; name == "" {
		t.Domain.NotNullName = x.chooseNotNullName(t, "")
	} else if hasDomainCheck(t, name) {
		return x.yieldNotNullName(t, name)
	}
	return nil
}

func hasDomainCheck(t *desc.Type, name string) bool {
	return slices.ContainsFunc(t.Domain.Checks, func(c desc.Check) bool { return c.Name == name })
}

func (x typeDDL) chooseNotNullName(t *desc.Type, except string) string {
	return desc.ChooseName(t.Name, "", "not_null", func(name string) bool {
		return name == except || hasDomainCheck(t, name) || x.Writer.Snapshot().HasConstraint(t.Schema, name)
	})
}

// yieldNotNullName frees name for a domain's CHECK constraint if the domain's NOT NULL constraint has it. When the
// session emulates a PostgreSQL version in which that constraint has no name, it is silently renamed; otherwise the
// clash is an error.
func (x typeDDL) yieldNotNullName(t *desc.Type, name string) error {
	if t.NotNullConstraint() != name {
		return nil
	}
	t.Domain.NotNullName = x.chooseNotNullName(t, name)
	return x.rejectSince(compat.DomainNotNullConstraints,
		pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for domain \"%s\" already exists", name, t.Name))
}

// setDomainNotNull adds or drops the NOT NULL constraint of a domain.
func (x typeDDL) setDomainNotNull(t *desc.Type, notNull bool, name string) error {
	if t.Domain.NotNull == notNull {
		return nil
	}
	if t.Domain.NotNull, t.Domain.NotNullName = notNull, ""; !notNull {
		return x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: t.OID})
	}
	if err := x.nameDomainNotNull(t, name); err != nil {
		return err
	}
	return x.checkDomain(t, nil)
}

// altersDomainNotNull reports whether u drops, renames or validates a domain's NOT NULL constraint by its name.
// PostgreSQL 15 has no such named constraint, so DROP CONSTRAINT IF EXISTS does nothing there; that form counts only if
// the session emulates a version that has one.
func (x typeDDL) altersDomainNotNull(t *desc.Type, u *logical.AlterDomain) bool {
	return u.Action != logical.DomainNotNull && u.Name != "" && u.Name == t.NotNullConstraint() &&
		(!u.IfExists || compat.DomainNotNullConstraints.In(x.Writer.Snapshot().Level()))
}

func (x typeDDL) alterDomainNotNull(t *desc.Type, u *logical.AlterDomain) error {
	switch {
	case u.Action == logical.DropDomainCheck:
		return x.setDomainNotNull(t, false, "")
	case u.Action == logical.ValidateDomainCheck:
		return pgerr.Newf(pgerr.WrongObjectType, "constraint \"%s\" of domain \"%s\" is not a check constraint", u.Name, t.Name)
	case u.New == u.Name || hasDomainCheck(t, u.New):
		return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for domain %s already exists", u.New, x.typeNamed(t.OID))
	}
	t.Domain.NotNullName = u.New
	return nil
}

// notNullNamed returns the number of the column whose NOT NULL constraint was given this name, or 0. Other constraints
// take precedence.
func notNullNamed(r *desc.Relation, name string) int16 {
	if hasConstraint(r, name) {
		return 0
	}
	return int16(1 + slices.IndexFunc(r.Columns, func(c desc.Column) bool { return c.NotNull && c.NotNullName == name }))
}

// asDropNotNull turns DROP CONSTRAINT of a named NOT NULL constraint into DROP NOT NULL, and returns other actions
// unchanged. DROP CONSTRAINT IF EXISTS is left alone, so that it does nothing, as in PostgreSQL before 18.
func asDropNotNull(r *desc.Relation, a logical.Action) (logical.Action, error) {
	drop, ok := a.(*logical.DropConstraint)
	if !ok || drop.IfExists {
		return a, nil
	}
	n := notNullNamed(r, drop.Name)
	if n == 0 {
		return a, nil
	}
	if c := &r.Columns[n-1]; c.Identity != 0 {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is an identity column", c.Name, r.Name)
	}
	return &logical.SetNotNull{Column: n}, nil
}
