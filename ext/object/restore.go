package object

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// noRole is stored as the owner of an object whose owner was dropped. No role ever has that OID.
const noRole = "1"

// WithoutDroppedRole rewrites a value that COPY reads for a kind's table. The dumps of earlier versions have the bare OID of a
// dropped role, which may be another role's here.
func WithoutDroppedRole(t *types.Type, text string) string {
	if t.OID == types.OIDRegrole && oidOf(text) != 0 {
		return noRole
	}
	return text
}

// withOIDs is the inverse of withNames. It returns nil for a grant to a role that does not exist.
func (t *table) withOIDs(r ext.Record) (ext.Record, error) {
	out := maps.Clone(r)
	for column, name := range r {
		switch t.typeOf(column) {
		case types.OIDRegclass:
			relation := relationNamed(t.kind.catalog, name)
			if relation == nil {
				return nil, pgerr.Newf(pgerr.UndefinedTable, "relation %s of %s does not exist", name, indefinite(t.kind.Name))
			}
			out[column] = fmt.Sprint(relation.OID)
		case types.OIDRegrole:
			if role := named(t.kind.catalog, desc.ClassRole, name); role.OID != 0 {
				out[column] = fmt.Sprint(role.OID)
			} else if out[column] = noRole; column != t.Owner {
				return nil, nil
			}
		}
	}
	return out, nil
}

// checkRestorer requires the right to store rows that no function of their feature has validated.
func checkRestorer(s ext.Session) error {
	c, err := s.Catalog()
	if err == nil && !ownsDatabase(s, c) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of database %s to restore objects", s.Database().Name)
	}
	return err
}

// restoreBatch is the trigger of dumped_objects.
func restoreBatch(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	src, err := Current(s)
	if err != nil {
		return nil, err
	} else if !privilege.Internal(src.Catalog, f.Relation) { // else a user's table could make a superuser restore
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table of dumped objects", f.Table)
	}
	var b batch
	malformed := json.Unmarshal([]byte(ext.RowOf(env.Format, f.New, 0).Text(0)), &b)
	k := kindNamed(src.Catalog, b.Kind)
	if err := checkRestorer(s); err != nil {
		if k == nil || k.Transfer == nil || !pgerr.Is(err, pgerr.InsufficientPrivilege) {
			return nil, err
		}
		// Nobody has created these rows, so they must not fail the restore of a user's data.
		notify(s, "WARNING", "not restored: %s", pgerr.Of(err).Message)
		return nil, nil
	}
	if malformed != nil {
		return nil, pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid dump of objects: %v", malformed)
	} else if slices.ContainsFunc(b.Rows, func(r ext.Record) bool { return r == nil }) {
		return nil, pgerr.New(pgerr.InvalidTextRepresentation, "invalid dump of objects: a row is null")
	}
	if k == nil || k.PlainDump || k.table(b.Table) == nil || k.table(b.Table).Class == ext.LocalState {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "objects of kind \"%s\" have no table \"%s\" in this database", b.Kind, b.Table)
	}
	if k.Transfer != nil {
		return nil, k.Transfer.Import(s, b.Rows, true)
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return nil, b.restore(src, k.table(b.Table))
}

func (b *batch) restore(src Source, t *table) error {
	s, allowed, warned := src.Session, map[linkKey]bool{}, ""
	var rows []row
	for _, values := range b.Rows {
		b.mapOwner(s, row{t, values})
		r, err := t.admit(src, values, allowed)
		if t.leftOut(err) {
			if reason := pgerr.Of(err).Message; reason != warned {
				notify(s, "WARNING", "not restored: %s", reason)
				warned = reason
			}
			continue
		} else if err != nil {
			return err
		}
		number, err := r.number()
		if err != nil {
			return err
		}
		rows, b.Last = append(rows, r), max(b.Last, number)
	}
	err := t.advance(s, b.Last)
	for i := 0; i < len(rows) && err == nil; i++ {
		var skip bool
		if skip, err = rows[i].makeWay(s); !skip && err == nil {
			err = rows[i].checked(s, rows[i].insert)
		}
	}
	return err
}

// admit resolves the names in a dumped row, and checks that the current role may restore it.
func (t *table) admit(src Source, dumped ext.Record, allowed map[linkKey]bool) (r row, err error) {
	r.table = t
	switch r.values, err = t.withOIDs(dumped); {
	case err != nil:
	case r.values == nil:
		err = pgerr.Newf(pgerr.InvalidGrantOperation, "a role that %s names does not exist", indefinite(t.kind.Name))
	case t == t.kind.root():
		t.kind.prepare(r.values, "")
		o := t.kind.newObject(r.values)
		if err = o.checkNew(src.Session); err == nil {
			err = o.lockReferences(src.Session, r)
		}
	case !src.Session.Superuser() || t.kind.needsRelation():
		err = r.checkLinks(src, allowed)
	}
	return r, err
}

// leftOut reports whether admit has missed a role, a relation or the object of that relation. A dump may exclude those, which must not
// cost the other objects of the extension.
func (t *table) leftOut(err error) bool {
	return pgerr.Is(err, pgerr.InvalidGrantOperation) || pgerr.Is(err, pgerr.UndefinedTable) || pgerr.Is(err, pgerr.ForeignKeyViolation) && t.kind.needsRelation()
}

func (k *Kind) needsRelation() bool {
	return slices.ContainsFunc(k.root().relation.Columns, func(c desc.Column) bool { return c.Type == types.OIDRegclass })
}

// pause reports whether ext.ObjectKind.Pause has changed a root row.
func (k *Kind) pause(r ext.Record) bool {
	running := maps.Clone(r)
	if k.Pause != nil {
		k.Pause(r)
	}
	return !maps.Equal(running, r)
}

// prepare adjusts the root row of a copy.
func (k *Kind) prepare(r ext.Record, installation string) {
	if k.Installation != "" {
		r[k.Installation] = installation
	}
	if k.Copied != nil {
		k.Copied(r)
	}
}

// mapOwner gives a row to the restoring role if that has got the owner's tables, or if the owner cannot have it.
func (b *batch) mapOwner(s ext.Session, r row) {
	c, name, user := r.kind.catalog, r.values[r.Owner], s.User()
	if name == "" || name == user.Name {
		return
	}
	owner, witness := named(c, desc.ClassRole, name).OID, relationNamed(c, b.Witnesses[name])
	if owner != 0 && ActsAs(c, user.OID, owner) && (witness == nil || witness.Owner != user.OID) {
		return
	}
	r.values[r.Owner] = user.Name
	if r.table == r.kind.root() && s.Superuser() && r.kind.pause(r.values) {
		notify(s, "WARNING", "%s of role \"%s\" now belongs to the superuser \"%s\", and is not scheduled", indefinite(r.kind.Name), name, user.Name)
	}
}

// checkLinks requires that all rows which a part links to belong to objects of the current role.
func (r row) checkLinks(src Source, allowed map[linkKey]bool) error {
	for i, l := range r.Links {
		to := r.target(l)
		if _, set := r.values[l.Column]; allowed[to] || !set && i > 0 {
			continue
		}
		o, err := to.object(src.Session)
		if err != nil {
			return err
		} else if o == nil {
			return pgerr.Newf(pgerr.ForeignKeyViolation, "a row of %s belongs to no %s", r.Name, r.kind.Name)
		} else if err := o.checkNew(src.Session); err != nil {
			return err
		}
		allowed[to] = true
	}
	return nil
}

// object finds and locks the object that has a key, or returns nil.
func (to linkKey) object(s ext.Session) (*Object, error) {
	t := to.table
	columns := slices.DeleteFunc(slices.Clone(t.relation.Columns), func(c desc.Column) bool { return c.Dropped })
	texts := safesql.Map(columns, func(c desc.Column) safesql.SQL {
		if oidClasses[c.Type] != 0 {
			return safesql.Format("%s::oid::text", safesql.Ident(c.Name))
		} else if c.Type == types.OIDBool {
			return safesql.Format("left(%s::text, 1)", safesql.Ident(c.Name))
		}
		return safesql.Format("%s::text", safesql.Ident(c.Name))
	})
	st := statement{s: s, t: t}
	rows, err := st.run(safesql.Format("SELECT %s FROM %s WHERE %s FOR SHARE", safesql.Join(texts, ", "), t.sqlName(),
		st.matching(ext.Record{to.column: to.value}, to.column)))
	if rows == nil {
		return nil, err
	}
	r := row{t, ext.Record{}}
	for i, c := range columns {
		if rows[0][i] != nil {
			r.values[c.Name] = rows[0].Text(i)
		}
	}
	if t == t.kind.root() {
		return t.kind.newObject(r.values), nil
	}
	return r.target(t.Links[0]).object(s)
}
