package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// ownerDDL changes the owners of objects, and finds or drops the objects that depend on a role.
type ownerDDL struct{ authorizer }

// roleDependencies returns the lines of DROP ROLE's error detail: the objects of this database that depend on a role,
// then their number in each other database.
func (x ownerDDL) roleDependencies(role types.OID) ([]string, error) {
	type use struct {
		oid  types.OID
		text string
	}
	var here []use
	mine := func(oid types.OID, what string, owner types.OID, grants []desc.Grant) {
		switch {
		case owner == role:
			here = append(here, use{oid, "owner of " + what})
		case slices.ContainsFunc(grants, func(g desc.Grant) bool { return g.Grantee == role || g.Grantor == role }):
			here = append(here, use{oid, "privileges for " + what})
		}
	}
	snapshot := mentioning(x.Writer.Snapshot(), role)
	for o := range snapshot.All(desc.ClassDatabase) {
		d := o.(*desc.Database)
		mine(d.OID, "database "+d.Name, d.Owner, d.Grants)
	}
	for _, g := range system.GrantedOwn(snapshot) {
		o, _, err := x.Env.Objects.Identify(g.On.Class, g.On.OID, 0)
		if err != nil {
			return nil, err
		}
		mine(g.On.OID, o.Words, g.Owner, g.Grants)
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.Kind == desc.Index {
			continue
		}
		what := relationKindNames[r.Kind] + " " + x.relationName(r)
		if r.Kind == desc.CompositeRel {
			what = "type " + x.relationName(r)
		}
		mine(r.OID, what, r.Owner, r.Grants)
		for _, p := range r.Policies {
			if slices.Contains(p.Roles, role) {
				here = append(here, use{p.OID, "target of " + x.policyName(r, p.OID)})
			}
		}
		for n := range r.Numbers() {
			if r.Owner != role && r.ColumnGrants(n) != nil {
				mine(r.OID, "column "+r.ColumnName(n)+" of "+relationKindNames[r.Kind]+" "+x.relationName(r), 0, r.ColumnGrants(n))
			}
		}
	}
	for o := range snapshot.All(desc.ClassType) {
		t := o.(*desc.Type)
		mine(t.OID, "type "+x.typeNamed(t.OID), t.Owner, system.GrantsOn(snapshot, t.ID()))
	}
	for _, g := range snapshot.rowTypeGrants() {
		mine(g.On.OID, "type "+x.typeNamed(g.On.OID), 0, g.Grants)
	}
	for o := range snapshot.All(desc.ClassProc) {
		f := o.(*desc.Function)
		mine(f.OID, "function "+x.functionName(f), f.Owner, system.GrantsOn(snapshot, f.ID()))
	}
	for o := range snapshot.All(desc.ClassOperator) {
		op := o.(*desc.Operator)
		mine(op.OID, "operator "+x.operatorName(op), op.Owner, nil)
	}
	for _, o := range operatorClasses(snapshot) {
		_, f := classOf(o)
		mine(f.OID, x.className(o), f.Owner, nil)
	}
	for _, o := range schemaObjects(snapshot) {
		mine(o.Place().OID, x.describe(dropTarget{id: o.ID()}), o.Place().Owner, nil)
	}
	for _, o := range globalObjects(snapshot) {
		p := o.Common()
		mine(p.OID, globalObjectKinds[o.ID().Class]+" "+p.Name, p.Owner, p.Grants)
	}
	for o := range snapshot.All(desc.ClassParameter) {
		p := o.(*desc.Parameter)
		mine(p.OID, "parameter "+p.Name, desc.Superuser, p.Grants)
	}
	for o := range snapshot.All(desc.ClassUserMapping) {
		found, _, err := x.Env.Objects.Identify(desc.ClassUserMapping, o.ID().OID, 0)
		if err != nil {
			return nil, err
		}
		mine(o.ID().OID, found.Words, o.(*desc.UserMapping).Role, nil)
	}
	for o := range snapshot.All(desc.ClassSchema) {
		s := o.(*desc.Schema)
		mine(s.OID, "schema "+s.Name, s.Owner, s.Grants)
	}
	for o := range snapshot.All(desc.ClassDefaultGrants) {
		g := o.(*desc.DefaultGrants)
		mine(g.OID, x.describeDefaults(g), g.Role, g.Grants)
	}
	if err := x.largeObjectsOf([]types.OID{role}, x.Database, func(oid types.OID, head *largeobject.Head) error {
		mine(oid, "large object "+oidText(oid), head.Owner, head.Grants)
		return nil
	}); err != nil {
		return nil, err
	}
	for _, g := range x.roles().grantsBy(role) {
		here = append(here, use{g.OID, "privileges for membership of role " + x.roleName(g.member) + " in role " + x.roleName(g.Role)})
	}
	slices.SortStableFunc(here, func(a, b use) int { return cmp.Compare(a.oid, b.oid) })
	uses := sliceutil.Map(here, func(u use) string { return u.text })
	objects, err := x.ownedObjects(snapshot.Snapshot, role)
	if err != nil {
		return nil, err
	}
	uses = append(uses, objects...)
	unrelated := map[types.OID]bool{} // the databases whose catalogs need not be loaded
	x.env.Catalogs.Databases(func(d *desc.Database, m *store.Summary) bool {
		unrelated[d.OID] = !slices.Contains(m.Roles, role) && (x.Objects == nil || !m.HasExtension(x.Objects.HasKinds))
		return false
	})
	for o := range snapshot.Snapshot.All(desc.ClassDatabase) {
		d, n := o.(*desc.Database), 0
		if d.OID == x.Database {
			continue
		} else if !unrelated[d.OID] {
			if n, err = x.countInDatabase(d.OID, role); err != nil {
				return nil, err
			}
		}
		if err := x.largeObjectsOf([]types.OID{role}, d.OID, func(types.OID, *largeobject.Head) error {
			n++
			return nil
		}); err != nil {
			return nil, err
		}
		switch {
		case n == 1:
			uses = append(uses, "1 object in database "+d.Name)
		case n > 1:
			uses = append(uses, objectCount(n)+" in database "+d.Name)
		}
	}
	return uses, nil
}

// countInDatabase returns how many objects of another database, besides large ones, depend on a role.
func (x ownerDDL) countInDatabase(database, role types.OID) (int, error) {
	other, err := x.env.Catalogs.Latest(database)
	if pgerr.Is(err, pgerr.InvalidCatalogName) {
		return 0, nil // it has just been dropped
	} else if err != nil {
		return 0, err
	}
	objects, err := x.ownedObjects(other, role)
	n := len(objects)
	for _, o := range other.Mentioning(role) {
		for named := range desc.RolesOf(o) {
			if named == role && !store.Shared(o.ID().Class) {
				n++
			}
		}
	}
	return n, err
}

// reassignOwned runs REASSIGN OWNED.
func (x ownerDDL) reassignOwned(u *logical.ReassignOwned) error {
	for _, oid := range u.Roles {
		if err := x.mayActFor(oid, "reassign", "owned by"); err != nil {
			return err
		}
	}
	if err := x.mayActFor(u.To, "reassign", "to"); err != nil {
		return err
	}
	if slices.Contains(u.Roles, desc.Superuser) {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot reassign ownership of objects owned by role %s because they are required by the database system", x.Writer.Snapshot().Role(desc.Superuser).Name)
	}
	snapshot := mentioning(x.Writer.Snapshot(), u.Roles...)
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); slices.Contains(u.Roles, r.Owner) {
			if err := x.maySetRole(u.To); err != nil {
				// Without this check, the user could make a view run as a role that they cannot SET ROLE to.
				return err
			}
			if err := x.lock(r.OID, kv.AccessExclusive); err != nil {
				return err
			}
			if err := x.changeRelation(r.OID, func(c *desc.Relation) { reown(c, u.To) }); err != nil {
				return err
			}
		}
	}
	for o := range snapshot.All(desc.ClassType) {
		if t := o.(*desc.Type); slices.Contains(u.Roles, t.Owner) {
			t = t.Clone()
			if err := x.userTypes().reownType(t, u.To); err != nil {
				return err
			}
			if err := x.Writer.Put(x.Context, t); err != nil {
				return err
			}
		}
	}
	// Other objects are reassigned as by ALTER ... OWNER TO, with its privilege checks.
	for _, class := range []types.OID{desc.ClassDatabase, desc.ClassSchema, desc.ClassProc, desc.ClassOperator, desc.ClassOpClass, desc.ClassOpFamily, desc.ClassEventTrigger, desc.ClassPublication, desc.ClassSubscription, desc.ClassForeignWrapper, desc.ClassForeignServer, desc.ClassTablespace,
		desc.ClassStatisticsObject, desc.ClassCollation, desc.ClassTSDictionary, desc.ClassTSConfig, desc.ClassConversion} {
		for o := range snapshot.All(class) {
			if !slices.Contains(u.Roles, x.securable(o.ID()).Owner) {
				continue
			}
			if err := x.changeOwner(&logical.ChangeOwner{Object: o.ID(), Owner: u.To}); err != nil {
				return err
			}
		}
	}
	for _, g := range system.GrantedOwn(snapshot) {
		if slices.Contains(u.Roles, g.Owner) {
			if err := x.changeOwner(&logical.ChangeOwner{Object: g.On, Owner: u.To}); err != nil {
				return err
			}
		}
	}
	if err := x.reassignLargeObjects(u); err != nil || x.Objects == nil {
		return err
	}
	return x.Objects.Reassign(u.Roles, u.To)
}

// dropOwned runs DROP OWNED.
func (x ownerDDL) dropOwned(u *logical.DropOwned) error {
	snapshot := mentioning(x.Writer.Snapshot(), u.Roles...)
	for _, oid := range u.Roles {
		if err := x.mayActFor(oid, "drop", "owned by"); err != nil {
			return err
		}
	}
	if slices.Contains(u.Roles, desc.Superuser) {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop objects owned by role %s because they are required by the database system", snapshot.Role(desc.Superuser).Name)
	}
	if x.Objects != nil {
		if err := x.Objects.DropOwned(u.Roles); err != nil {
			return err
		}
	}
	d := x.drops().dropping()
	var drop []desc.ID
	for i, role := range u.Roles {
		if slices.Index(u.Roles, role) < i {
			continue
		}
		for o := range snapshot.All(desc.ClassDefaultGrants) {
			d.several = d.several || o.(*desc.DefaultGrants).Role == role
		}
		for o := range snapshot.All(desc.ClassRelation) {
			for _, p := range o.(*desc.Relation).Policies { // a policy for only this role is dropped too
				d.several = d.several || len(p.Roles) == 1 && p.Roles[0] == role
			}
		}
		list, err := x.dropOwnedBy(role)
		if err != nil {
			return err
		}
		drop = append(drop, list...)
	}
	if drop == nil {
		return nil
	}
	slices.SortStableFunc(drop, func(a, b desc.ID) int { return cmp.Compare(b.OID, a.OID) }) // newest first
	return d.drop(&logical.Drop{What: "OWNED", Objects: drop, Cascade: u.Cascade})
}

// dropOwnedBy revokes a role's privileges, and returns the objects that it owns.
func (x ownerDDL) dropOwnedBy(role types.OID) (drop []desc.ID, err error) {
	snapshot := mentioning(x.Writer.Snapshot(), role)
	named := func(list []desc.Grant) bool {
		return slices.ContainsFunc(list, func(g desc.Grant) bool { return g.Grantee == role || g.Grantor == role })
	}
	each := func(id desc.ID, class byte, owner types.OID, grants []desc.Grant) {
		switch {
		case err != nil:
		case owner == role:
			drop = append(drop, id)
		case named(grants):
			err = x.grants().grantOn(id, &logical.Grant{Revoke: true, Class: class, All: true, Grantees: []types.OID{role}, Cascade: true})
		}
	}
	for o := range snapshot.All(desc.ClassSchema) {
		s := o.(*desc.Schema)
		each(s.ID(), 'n', s.Owner, s.Grants)
	}
	for o := range snapshot.All(desc.ClassDatabase) {
		if d := o.(*desc.Database); d.Owner != role {
			each(d.ID(), 'd', d.Owner, d.Grants)
		}
	}
	for _, g := range system.GrantedOwn(snapshot) {
		class := map[types.OID]byte{desc.ClassProc: 'f', desc.ClassType: 'T', desc.ClassLanguage: 'l', desc.ClassTablespace: 't'}[g.On.Class]
		if g.Owner == role {
			o, _, _ := x.Env.Objects.Identify(g.On.Class, g.On.OID, 0)
			return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop %s because it is required by the database system", o.Words)
		}
		each(g.On, class, 0, g.Grants)
	}
	for o := range snapshot.All(desc.ClassType) {
		each(o.ID(), 'T', o.(*desc.Type).Owner, system.GrantsOn(snapshot, o.ID()))
	}
	for _, g := range snapshot.rowTypeGrants() {
		each(g.On, 'T', 0, g.Grants)
	}
	for o := range snapshot.All(desc.ClassProc) {
		each(o.ID(), 'f', o.(*desc.Function).Owner, system.GrantsOn(snapshot, o.ID()))
	}
	for o := range snapshot.All(desc.ClassOperator) {
		each(o.ID(), 0, o.(*desc.Operator).Owner, nil)
	}
	for _, o := range schemaObjects(snapshot) {
		each(o.ID(), 0, o.Place().Owner, nil)
	}
	for _, o := range globalObjects(snapshot) {
		if o.ID().Class != desc.ClassTablespace || o.Common().Owner != role {
			// tablespaces, like databases, are not dropped
			each(o.ID(), privilege.Plain(o).Class, o.Common().Owner, o.Common().Grants)
		}
	}
	for o := range snapshot.All(desc.ClassUserMapping) {
		each(o.ID(), 0, o.(*desc.UserMapping).Role, nil)
	}
	for o := range snapshot.All(desc.ClassParameter) {
		each(o.ID(), 'p', desc.Superuser, o.(*desc.Parameter).Grants)
	}
	for _, o := range operatorClasses(snapshot) {
		_, f := classOf(o)
		each(o.ID(), 0, f.Owner, nil)
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.Index != nil {
			continue
		}
		grants := slices.Clone(r.Grants)
		for n := range r.Numbers() {
			grants = append(grants, r.ColumnGrants(n)...)
		}
		if each(r.ID(), 'r', r.Owner, grants); err == nil && r.Owner != role {
			err = x.removeFromPolicies(x.Writer.Snapshot().Relation(r.OID), []types.OID{role})
		}
	}
	for o := range snapshot.All(desc.ClassDefaultGrants) {
		switch g := o.(*desc.DefaultGrants); {
		case err != nil:
		case g.Role == role:
			err = x.Writer.Delete(x.Context, g.ID())
		case named(g.Grants):
			err = x.grants().defaultGrantsOf(g.Role, g.Schema, &logical.Grant{Revoke: true, Class: g.Class, All: true, Grantees: []types.OID{role}, Cascade: true})
		}
	}
	if err == nil {
		err = x.roles().revokeGrantsBy(role)
	}
	if err != nil {
		return nil, err
	}
	return drop, x.dropLargeObjects(role)
}

// setOwner changes the owner of a relation, its indexes and its owned sequences.
func (x ownerDDL) setOwner(r *desc.Relation, owner types.OID) error {
	if r.Owner == owner {
		return nil
	}
	if err := x.mayChangeOwner(owner, r.Schema); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	if r.Kind == desc.SequenceKind && r.Owned != nil {
		if t := snapshot.Relation(r.Owned.OID); t != nil && t.Owner != owner {
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot change owner of sequence \"%s\"", r.Name).
				WithDetail("Sequence \"%s\" is linked to table \"%s\".", r.Name, t.Name)
		}
	}
	list := append([]types.OID{r.OID}, r.Indexes...)
	for _, d := range snapshot.Dependents(desc.ID{Class: desc.ClassRelation, OID: r.OID}) {
		if q := snapshot.Relation(d.OID); d.Class == desc.ClassRelation && q != nil && q.Owned != nil && q.Owned.OID == r.OID {
			list = append(list, q.OID)
		}
	}
	for _, oid := range list {
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		if err := x.changeRelation(oid, func(c *desc.Relation) { reown(c, owner) }); err != nil {
			return err
		}
	}
	return nil
}

// changeOwner runs ALTER ... OWNER TO. Naming the current owner needs no privileges, except for a relation.
func (x ownerDDL) changeOwner(u *logical.ChangeOwner) error {
	snapshot := x.Writer.Snapshot()
	if u.Object.Class == desc.ClassLargeObject {
		return x.setLargeObjectOwner(u)
	}
	o := x.securable(u.Object)
	if r := snapshot.Relation(u.Object.OID); u.Object.Class == desc.ClassRelation && r != nil { // a composite type
		if err := x.checkOwner(u.Object); err != nil {
			return err
		}
		return x.setOwner(r, u.Owner)
	}
	if o.Owner == u.Owner {
		return nil
	}
	if err := o.Owned(snapshot, x.User); err != nil {
		return err
	}
	switch o := snapshot.Get(u.Object.Class, u.Object.OID).(type) {
	case *desc.Type:
		return x.userTypes().setTypeOwner(o, u.Owner)
	case *desc.Function:
		return x.functions().setFunctionOwner(o, u.Owner)
	case *desc.Operator:
		if err := x.mayChangeOwner(u.Owner, o.Schema); err != nil {
			return err
		}
		return x.operators().changeOperator(o.OID, func(o *desc.Operator) { o.Owner = u.Owner })
	case *desc.OperatorClass, *desc.OperatorFamily:
		return x.operators().changeClass(u.Object, func(f *desc.OperatorFamily) error {
			f.Owner = u.Owner
			return x.mayChangeOwner(u.Owner, f.Schema)
		})
	case desc.PlainObject:
		return x.objects().setGlobalObjectOwner(u.Object, u.Owner)
	case desc.PlacedObject:
		return x.objects().changeSchemaObject(u.Object, func(o desc.PlacedObject) error {
			o.Place().Owner = u.Owner
			return x.mayChangeOwner(u.Owner, o.Place().Schema)
		})
	case *desc.Schema:
		c := *o
		c.Owner, c.Grants = u.Owner, privilege.Reowned(o.Grants, o.Owner, u.Owner)
		if err := x.maySetRole(u.Owner); err != nil {
			return err
		}
		return x.put(&c, x.mayCreateSchema())
	case *desc.Database:
		c := *o
		c.Owner, c.Grants = u.Owner, privilege.Reowned(o.Grants, o.Owner, u.Owner)
		if err := x.maySetRole(u.Owner); err != nil {
			return err
		}
		if me := x.currentRole(); !me.Superuser && !me.CreateDB {
			return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to change owner of database")
		}
		return x.Writer.Put(x.Context, &c)
	}
	if u.Object.Class == desc.ClassProc && u.Object.OID < desc.FirstUser {
		if err := x.mayChangeOwner(u.Owner, types.PgCatalog); err != nil {
			return err
		}
		list := privilege.Reowned(slices.Clone(system.GrantsOn(snapshot, u.Object)), o.Owner, u.Owner)
		return x.Writer.Put(x.Context, &desc.ObjectGrants{On: u.Object, Grants: list, Owner: u.Owner})
	}
	return x.unchangeableError(u.Object)
}
