package ddl

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
)

// databaseDDL creates, copies, alters and drops databases.
type databaseDDL struct{ authorizer }

func objectCount(n int) string { return strconv.Itoa(n) + " objects" }

func oidText(oid types.OID) string { return strconv.FormatUint(uint64(oid), 10) }

// createDatabase runs CREATE DATABASE, by copying the descriptors and rows of a template.
func (x databaseDDL) createDatabase(u *logical.CreateDatabase) error {
	me := x.currentRole()
	if !me.Superuser && !me.CreateDB {
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to create database")
	}
	if err := x.maySetRole(u.Database.Owner); err != nil {
		return err
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassDatabase, Name: u.Database.Name})
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", u.Database.Name)
	}
	template, ok := x.Writer.Snapshot().Get(desc.ClassDatabase, u.Template).(*desc.Database)
	if !ok {
		return pgerr.Internal("template %d is gone", u.Template)
	}
	if !template.Template && !x.isOwner(template.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to copy database \"%s\"", template.Name)
	}
	if err := x.checkUnused(template, "source database"); err != nil {
		return err
	}
	d := u.Database
	if d.Space != 0 && d.Space != desc.DefaultSpace {
		if err := x.tablespaceSecurable(d.Space).Allows(x.Writer.Snapshot(), x.User, desc.Create); err != nil {
			return err
		}
	}
	if d.Space == desc.GlobalSpace {
		return pgerr.New(pgerr.InvalidParameterValue, "pg_global cannot be used as default tablespace")
	}
	source := Source{Txn: x.Txn}
	if source.Catalog, err = x.env.Catalogs.Latest(u.Template); err != nil {
		return err
	}
	inheritAudit(&d, template)
	wanted := d.Collation
	if d.ASCIICase, d.Collation = template.ASCIICase, template.Collation; hasUserObjects(source.Catalog) {
		if d.CtypeKinds() != template.CtypeKinds() { // its indexes may depend on them
			return pgerr.Newf(pgerr.InvalidParameterValue, "new LC_CTYPE (%s) is incompatible with the LC_CTYPE of the template database (%s)", d.Ctype, template.Ctype).
				WithHint("Use the same LC_CTYPE as in the template database, or use template0 as template.")
		}
		if entry := template.SessionUserEntry(); entry != "" { // it describes the objects
			d.Config = append(d.Config, entry)
		}
	} else {
		d.ASCIICase, d.Collation = true, wanted
	}
	return x.copyWithLocale(&d, wanted, source)
}

// inheritAudit gives a copy the audit settings of its template. Otherwise its owner could read the same rows there without a record.
func inheritAudit(d, template *desc.Database) {
	audit := func(config []string) []string {
		return slices.DeleteFunc(slices.Clone(config), func(setting string) bool { return !strings.HasPrefix(setting, "pgaudit.") })
	}
	d.Config, d.RoleConfig = audit(template.Config), map[string][]string{}
	for role, config := range template.RoleConfig {
		if kept := audit(config); len(kept) > 0 {
			d.RoleConfig[role] = kept
		}
	}
}

// copyWithLocale creates a database, unless its template keeps it from following the wanted locale.
func (x databaseDDL) copyWithLocale(d *desc.Database, wanted types.OID, source Source) error {
	const hint = "Use the same %s as in the template database, or use template0 as template."
	if collate.Set(d.Collation).Locale() != collate.Set(wanted).Locale() {
		return pgerr.New(pgerr.InvalidParameterValue, "new collation is incompatible with the collation of the template database").WithHint(hint, "collation")
	}
	if d.CtypeKinds().Ctype != ctype.OfLibc(d.Ctype) || !d.ASCIICase && d.Builtin == collate.ASCIIOnly {
		return pgerr.New(pgerr.InvalidParameterValue, "new LC_CTYPE is incompatible with the LC_CTYPE of the template database").WithHint(hint, "LC_CTYPE")
	}
	return x.copyDatabase(d, source)
}

func hasUserObjects(s catalog.Snapshot) bool {
	for o := range s.LocalObjects() {
		if o.ID().OID >= desc.FirstUser {
			return true
		}
	}
	return false
}

// checkUnused returns an error if another session or a prepared transaction uses a database.
func (x databaseDDL) checkUnused(d *desc.Database, what string) error {
	others, prepared, err := x.Sessions.Count(x.Context, d.OID)
	if err != nil || others == 0 && prepared == 0 {
		return err
	}
	e := pgerr.Newf(pgerr.ObjectInUse, "%s \"%s\" is being accessed by other users", what, d.Name)
	switch {
	case others > 0 && prepared > 0:
		return e.WithDetail("There are %d other session(s) and %d prepared transaction(s) using the database.", others, prepared)
	case prepared > 0:
		return preparedDetail(e, prepared)
	case others == 1:
		return e.WithDetail("There is 1 other session using the database.")
	}
	return e.WithDetail("There are %d other sessions using the database.", others)
}

func preparedDetail(e *pgerr.Error, n int) error {
	if n == 1 {
		return e.WithDetail("There is 1 prepared transaction using the database.")
	}
	return e.WithDetail("There are %d prepared transactions using the database.", n)
}

func (x databaseDDL) alterDatabase(u *logical.AlterDatabase) error {
	d := *x.Writer.Snapshot().Get(desc.ClassDatabase, u.Database).(*desc.Database)
	if err := x.checkOwner(d.ID()); err != nil {
		return err
	}
	if u.Locale {
		if err := x.checkLocaleChange(&d); err != nil {
			return err
		}
		u.Change(&d)
	}
	if u.Space != 0 {
		return x.moveDatabase(d, u.Space)
	}
	u.Change(&d)
	if d.NoConnect && d.OID == x.Database {
		return pgerr.New(pgerr.InvalidParameterValue, "cannot disallow connections for current database")
	}
	return x.Writer.Put(x.Context, &d)
}

// checkLocaleChange returns an error unless a database is empty and unused, so that nothing depends on its order of text.
func (x databaseDDL) checkLocaleChange(d *desc.Database) error {
	switch {
	case d.OID == x.Database:
		return pgerr.New(pgerr.ObjectInUse, "cannot change the locale of the currently open database")
	case d.Collation == 0 || d.Template || d.Root != 0:
		return pgerr.Unsupported("changing the locale of a template, a branch, or a database of release 0.4 or earlier")
	}
	if err := cmp.Or(x.checkNoBranches(d, "change the locale of"), x.checkNoObjects(d)); err != nil {
		return err
	}
	if err := x.checkUnused(d, "database"); err != nil {
		return err
	}
	return x.checkNoObjects(d) // a session that has only just ended may have created one
}

func (x databaseDDL) checkNoObjects(d *desc.Database) error {
	objects, err := x.env.Catalogs.Latest(d.OID)
	if err == nil && hasUserObjects(objects) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot change the locale of database \"%s\" because it has objects", d.Name)
	}
	return err
}

func (x databaseDDL) dropDatabase(u *logical.DropDatabase) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	d := x.Writer.Snapshot().Get(desc.ClassDatabase, u.Database).(*desc.Database)
	switch {
	case x.checkOwner(d.ID()) != nil:
		return x.checkOwner(d.ID())
	case d.Template:
		return pgerr.New(pgerr.WrongObjectType, "cannot drop a template database")
	case d.OID == x.Database:
		return pgerr.New(pgerr.ObjectInUse, "cannot drop the currently open database")
	}
	if err := cmp.Or(x.checkNoBranches(d, "drop"), x.checkNoHold(d)); err != nil {
		return err
	}
	if err := x.Sessions.Follows(d); err != nil {
		return err
	}
	if u.Force {
		if n := x.Sessions.Prepared(d.OID); n > 0 {
			e := pgerr.Newf(pgerr.ObjectInUse, "database \"%s\" is being used by prepared transactions", d.Name)
			return preparedDetail(e, n)
		}
		x.Sessions.End(d.OID)
	}
	if err := x.checkUnused(d, "database"); err != nil {
		return err
	}
	if err := x.Sessions.DropSlots(x.Context, d.OID); err != nil {
		return err
	}
	if err := x.Writer.Refresh(); err != nil {
		// A session that has only just ended may have created a branch of the database.
		return err
	}
	if err := cmp.Or(x.checkNoBranches(d, "drop"), x.checkNoHold(d)); err != nil {
		return err
	}
	source, err := x.env.Catalogs.Latest(d.OID)
	if err != nil {
		return err
	}
	dropped := map[uint32]bool{}
	for o := range source.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.HasStorage() && !dropped[r.Storage] {
			dropped[r.Storage] = true
			x.Txn.DropStorage(kv.StorageID(r.Storage))
		}
	}
	if err := x.largeObjects(d.OID).Forget(x.Context); err != nil {
		return err
	}
	if err := x.env.Catalogs.DropDatabase(x.Context, x.Txn, d.OID); err != nil {
		return err
	}
	if err := x.deleteComment(d.ID()); err != nil {
		return err
	}
	return x.Writer.Delete(x.Context, d.ID())
}

// HoldTrigger is the trigger by which feature/security/compliance enforces legal holds.
const HoldTrigger = "datapunk_legal_hold"

// checkNoHold refuses a database with a legal hold, unless it is a branch that has only inherited its holds.
func (x databaseDDL) checkNoHold(d *desc.Database) error {
	c, err := x.env.Catalogs.Latest(d.OID)
	if err != nil {
		return err
	}
	for o := range c.All(desc.ClassTrigger) {
		if o.(*desc.TriggerDef).Name != HoldTrigger {
			continue
		}
		if d.Root != 0 {
			if own, err := x.hasOwnHold(d); !own || err != nil {
				return err
			}
		}
		return pgerr.Newf(pgerr.ObjectInUse, "dropping database \"%s\" is blocked by a legal hold", d.Name).
			WithHint("See datapunk.legal_holds in that database.")
	}
	return nil
}

// moveDatabase runs ALTER DATABASE ... SET TABLESPACE.
func (x databaseDDL) moveDatabase(d desc.Database, space types.OID) error {
	if d.OID == x.Database {
		return pgerr.New(pgerr.ObjectInUse, "cannot change the tablespace of the currently open database")
	}
	if err := x.tablespaceSecurable(space).Allows(x.Writer.Snapshot(), x.User, desc.Create); err != nil {
		return err
	}
	if space == desc.GlobalSpace {
		return pgerr.New(pgerr.InvalidParameterValue, "pg_global cannot be used as default tablespace")
	}
	catalog, err := x.env.Catalogs.Latest(d.OID)
	if err != nil {
		return err
	}
	if space != cmp.Or(d.Space, desc.DefaultSpace) && len(relationsInTablespace(catalog, space)) > 0 {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "some relations of database \"%s\" are already in tablespace \"%s\"", d.Name, x.tablespaceSecurable(space).Name).
			WithHint("You must move them back to the database's default tablespace before using this command.")
	}
	d.Space = space
	return x.Writer.Put(x.Context, &d)
}
