package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/largeobject"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// grantDDL runs GRANT, REVOKE and ALTER DEFAULT PRIVILEGES on objects.
type grantDDL struct{ authorizer }

// grant runs GRANT or REVOKE on objects.
func (x grantDDL) grant(u *logical.Grant) error {
	for _, id := range u.Objects {
		if err := x.grantOn(id, u); err != nil {
			return err
		}
		if x.Extension == 0 {
			continue
		}
		if err := x.changeExtension(x.Extension, func(e *desc.Extension) error { x.extensions().recordInitialPrivileges(e, id); return nil }); err != nil {
			return err
		}
	}
	for _, name := range u.Parameters {
		if err := x.grantParameter(name, u); err != nil {
			return err
		}
	}
	return nil
}

// grantParameter grants or revokes privileges on a setting, which has a descriptor only while its ACL differs from the
// default.
func (x grantDDL) grantParameter(name string, u *logical.Grant) error {
	p := &desc.Parameter{Name: strings.ToLower(name)}
	there, err := x.claimName(p.Lookup())
	if err != nil {
		return err
	}
	on := privilege.Parameter(x.Writer.Snapshot(), name)
	switch {
	case there:
		p.OID = x.Writer.Snapshot().Find(p.Lookup()).ID().OID
	case u.Revoke:
		return nil
	default:
		if p.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	if p.Grants, err = x.changedACL(u, on); err != nil {
		return err
	}
	if !slices.Equal(p.Grants, privilege.Usual(on.Class, on.Owner)) {
		return x.Writer.Put(x.Context, p)
	}
	if there {
		return x.Writer.Delete(x.Context, p.ID())
	}
	return nil
}

func (x grantDDL) grantOn(id desc.ID, u *logical.Grant) error {
	if id.Class == desc.ClassLargeObject {
		return x.grantLargeObject(id.OID, u)
	}
	if err := x.Writer.Lock(x.Context, id); err != nil {
		return err
	}
	switch o := x.Writer.Snapshot().Get(id.Class, id.OID).(type) {
	case nil:
		if id.Class == desc.ClassRelation && derived.KindOf(x.locking.bound, x.locking.bound.Relation(id.OID)) == derived.Chunk {
			return nil // retention has dropped it
		}
	case *desc.Relation:
		if u.Revoke && len(u.Columns) == 0 { // also from the columns that a system relation has only at other levels
			o = x.Writer.Snapshot().At(compat.PG15).Relation(o.OID).WithAllColumns()
		}
		if err := x.grantRelation(o, u); err != nil || !u.Revoke {
			return err
		}
		return x.revokeDerived(o, u)
	case *desc.Schema:
		list, err := x.changedACL(u, privilege.Schema(o))
		c := *o
		c.Grants = list
		return x.put(&c, err)
	case *desc.Database:
		list, err := x.changedACL(u, privilege.Database(o))
		c := *o
		c.Grants = list
		return x.put(&c, err)
	case *desc.Parameter:
		return x.grantParameter(o.Name, u)
	case desc.PlainObject:
		list, err := x.changedACL(u, privilege.Plain(o))
		c := o.Copy()
		c.Common().Grants = list
		return x.put(c, err)
	}
	list, err := x.changedACL(u, x.separateACL(id, u.Class))
	g := &desc.ObjectGrants{On: id, Grants: list}
	if id.Class == desc.ClassProc {
		g.Owner = system.OwnerOf(x.Writer.Snapshot(), id.OID, 0)
	}
	return x.put(g, err)
}

// builtinTablespaceName returns the name of pg_global or pg_default.
func builtinTablespaceName(oid types.OID) string {
	if oid == desc.GlobalSpace {
		return "pg_global"
	}
	return "pg_default"
}

// columnPrivileges are the privileges that can be granted on a column.
const columnPrivileges = desc.Select | desc.Insert | desc.Update | desc.References

func (x grantDDL) grantRelation(r *desc.Relation, u *logical.Grant) error {
	c, on := r.Clone(), privilege.Relation(r)
	if on.Class == 'r' {
		on.Word = "table" // also for views and other kinds
	}
	all := privilege.Defaults[on.Class].Owner
	bits := u.Privileges
	if u.All {
		bits = privilege.All(x.Writer.Snapshot(), on.Class, u.Revoke)
	}
	if bits&^all != 0 {
		if on.Class == 'r' {
			return pgerr.New(pgerr.InvalidGrantOperation, "invalid privilege type USAGE for table")
		}
		x.warning(pgerr.InvalidGrantOperation, "sequence \"%s\" only supports USAGE, SELECT, and UPDATE privileges", r.Name)
		bits &= all
	}
	columns := map[int16]desc.Privilege{}
	if u.Revoke && bits&columnPrivileges != 0 { // revoking a privilege on the table revokes it on the columns too
		for n := range r.Numbers() {
			columns[n] = bits & columnPrivileges
		}
	}
	if bits != 0 {
		list, err := x.applyPrivileges(u, bits, on)
		if err != nil {
			return err
		}
		c.Grants = list
	}
	for _, p := range u.Columns {
		bits := p.Privileges
		if bits == 0 {
			bits = columnPrivileges
		}
		if bits&^columnPrivileges != 0 {
			return pgerr.Newf(pgerr.InvalidGrantOperation, "invalid privilege type %s for column", p.Word)
		}
		if on.Class == 's' && bits&^desc.Select != 0 {
			x.warning(pgerr.InvalidGrantOperation, "sequence \"%s\" only supports SELECT column privileges", r.Name)
			bits &= desc.Select
		}
		for _, name := range p.Names {
			n := r.Number(name)
			if n == 0 {
				return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, r.Name)
			}
			columns[n] |= bits
		}
	}
	for _, e := range derived.Columns(x.Writer.Snapshot(), r) {
		if e.Replaces || u.Revoke && !e.Down {
			columns[r.Number(e.To)] |= columns[r.Number(e.From)]
		}
	}
	for n := range r.Numbers() {
		if columns[n] == 0 {
			continue
		}
		list, err := x.changedColumnACL(u, columns[n], r, n)
		if err != nil {
			return err
		}
		c.SetColumnGrants(n, list)
	}
	return x.Writer.Put(x.Context, c)
}

// changedColumnACL returns a column's ACL after a GRANT or REVOKE. A grant option on the table also covers its columns.
func (x grantDDL) changedColumnACL(u *logical.Grant, bits desc.Privilege, r *desc.Relation,
	n int16) ([]desc.Grant, error) {
	snapshot, held := x.Writer.Snapshot(), r.ColumnGrants(n)
	table := r.Grants
	if table == nil {
		table = privilege.Usual(privilege.Relation(r).Class, r.Owner)
	}
	both := append(append([]desc.Grant{}, table...), held...)
	grantor, may := privilege.Grantor(snapshot, x.User, r.Owner, both, bits)
	what := "column \"" + r.ColumnName(n) + "\" of relation \"" + r.Name + "\""
	if may == 0 {
		if have, options := privilege.Held(snapshot, grantor, r.Owner, 'r', both); (have|options)&columnPrivileges == 0 {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for %s", what)
		}
	}
	x.warnNotGranted(u, may, bits, bits == columnPrivileges, what)
	return x.mergeACL(u, append([]desc.Grant{}, held...), may, grantor, r.Owner)
}

// changedACL returns an object's ACL after a GRANT or REVOKE.
func (x grantDDL) changedACL(u *logical.Grant, on privilege.Object) ([]desc.Grant, error) {
	bits := u.Privileges
	if u.All {
		bits = privilege.Defaults[on.Class].Owner
	}
	return x.applyPrivileges(u, bits, on)
}

func (x grantDDL) applyPrivileges(u *logical.Grant, bits desc.Privilege, on privilege.Object) ([]desc.Grant, error) {
	snapshot := x.Writer.Snapshot()
	list := append([]desc.Grant{}, on.Grants...)
	if on.Grants == nil {
		list = append(list, privilege.Usual(on.Class, on.Owner)...)
	}
	grantor, may := privilege.Grantor(snapshot, x.User, on.Owner, list, bits)
	if may == 0 {
		if have, options := privilege.Held(snapshot, grantor, on.Owner, on.Class, list); have|options == 0 {
			return nil, on.Denied()
		}
	}
	x.warnNotGranted(u, may, bits, u.All, "\""+on.Name+"\"")
	return x.mergeACL(u, list, may, grantor, on.Owner)
}

// warnNotGranted warns if the user may grant or revoke fewer privileges than wanted. With all (ALL PRIVILEGES), it
// warns only if there are none.
func (x grantDDL) warnNotGranted(u *logical.Grant, may, wanted desc.Privilege, all bool, what string) {
	text, code := " privileges were granted for %s", pgerr.WarningPrivilegeNotGranted
	if u.Revoke {
		text, code = " privileges could be revoked for %s", pgerr.WarningPrivilegeNotRevoked
	}
	switch {
	case may == 0:
		x.warning(code, "no"+text, what)
	case may != wanted && !all:
		x.warning(code, "not all"+text, what)
	}
}

// mergeACL adds privileges to an ACL or removes them, for each grantee of the statement.
func (x grantDDL) mergeACL(u *logical.Grant, list []desc.Grant, bits desc.Privilege, grantor,
	owner types.OID) ([]desc.Grant, error) {
	for _, grantee := range u.Grantees {
		if grantee == 0 && u.Option && !u.Revoke {
			return nil, pgerr.New(pgerr.InvalidGrantOperation, "grant options can only be granted to roles")
		}
		g := desc.Grant{Grantee: grantee, Grantor: grantor}
		if !u.Revoke || !u.Option {
			g.Privileges = bits
		}
		if u.Revoke || u.Option {
			g.Options = bits
		}
		var err error
		if u.Revoke {
			list, err = privilege.Take(x.Writer.Snapshot(), list, g, owner, u.Cascade)
		} else {
			list, err = privilege.Give(x.Writer.Snapshot(), list, g, owner)
		}
		if err != nil {
			return nil, err
		}
		if grantee == owner && u.Privileges&desc.Maintain == 0 && !x.levelHas(compat.MaintainPrivilege) {
			list = privilege.AlignMaintain(list, owner)
		}
	}
	return list, nil
}

// reownGrants transfers the old owner's entries in the ACL of a type or function to the new owner.
func (x grantDDL) reownGrants(id desc.ID, from, to types.OID) error {
	g, ok := x.Writer.Snapshot().Get(desc.GrantsClass(id.Class), id.OID).(*desc.ObjectGrants)
	if !ok {
		return nil
	}
	return x.Writer.Put(x.Context, &desc.ObjectGrants{On: g.On, Grants: privilege.Reowned(g.Grants, from, to)})
}

// createsInternal reports whether a bundled extension's script is running, and schema is one in which that extension
// keeps its own state. schema is 0 if the object being created is itself a schema.
func (x grantDDL) createsInternal(schema types.OID) bool {
	e, _ := x.Writer.Snapshot().Get(desc.ClassExtension, x.Extension).(*desc.Extension)
	return e != nil && privilege.InternalSchema(e, schema, func(id desc.ID) bool { return schema == 0 || x.Made(id) || slices.Contains(e.Members, id) })
}

// changeLargeObject locks a large object and changes its owner or ACL.
func (x grantDDL) changeLargeObject(oid types.OID, change func(*largeobject.Head) error) error {
	all := x.largeObjects(x.Database)
	head, err := all.Lock(x.Context, oid)
	if err != nil {
		return err
	}
	if err := change(head); err != nil {
		return err
	}
	return all.Change(oid, head)
}

func (x grantDDL) grantLargeObject(oid types.OID, u *logical.Grant) error {
	return x.changeLargeObject(oid, func(head *largeobject.Head) (err error) {
		head.Grants, err = x.changedACL(u, privilege.Object{Class: 'L', Word: "large object", Name: oidText(oid), Owner: head.Owner, Grants: head.Grants})
		return err
	})
}
