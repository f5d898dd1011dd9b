package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// CreateBranch creates the catalog entry for a branch (a Git-like fork) of the database root. It stores d as a new,
// still empty database, and assigns d.OID.
func (x *Executor) CreateBranch(d *desc.Database, root types.OID) (err error) {
	j := x.authorizer()
	if me := j.currentRole(); !me.Superuser && !me.CreateDB {
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to create database").WithDetail("A branch requires the CREATEDB attribute.")
	}
	if err := j.databases().claimDatabase(d.Name); err != nil {
		return err
	}
	if d.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	d.Root, d.Template = root, false
	return x.Writer.Put(x.Context, d)
}

func (x databaseDDL) claimDatabase(name string) error {
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassDatabase, Name: name})
	if err == nil && taken {
		err = pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", name)
	}
	return err
}

// RenameDatabase renames a database that no session uses.
func (x *Executor) RenameDatabase(d *desc.Database, name string) error {
	return x.authorizer().databases().renameDatabase(d, name)
}

func (x databaseDDL) renameDatabase(d *desc.Database, name string) error {
	if err := x.claimDatabase(name); err != nil {
		return err
	}
	if d.OID == x.Database {
		return pgerr.New(pgerr.FeatureNotSupported, "current database cannot be renamed")
	}
	if err := x.checkUnused(d, "database"); err != nil {
		return err
	}
	renamed := *d
	renamed.Name = name
	return x.Writer.Put(x.Context, &renamed)
}

// BranchLock returns the lock that a transaction holds exclusively while it deletes a branch (a Git-like fork of a
// database). No session can connect to the branch meanwhile.
func BranchLock(database types.OID) kv.ObjectID {
	return kv.ObjectID{Class: uint32(desc.ClassDatabase), Object: uint32(database)}
}

// CloseBranch prepares to delete a branch of a database. It keeps new sessions out of the branch until the
// transaction ends, and fails if any are connected.
func (x *Executor) CloseBranch(d *desc.Database) error {
	j := x.authorizer()
	if err := j.checkOwner(d.ID()); err != nil {
		return err
	}
	if err := x.Txn.LockRelation(x.Context, BranchLock(d.OID), kv.AccessExclusive, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return err
	}
	return j.databases().checkUnused(d, "database")
}

// checkNoBranches refuses to drop or rename a database that has branches.
func (x databaseDDL) checkNoBranches(d *desc.Database, verb string) error {
	if branches := catalog.Branches(x.Writer.Snapshot(), d); len(branches) > 0 {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot %s database \"%s\" because it has branches", verb, d.Name).
			WithHint("Drop database \"%s\" first.", branches[0].Name)
	}
	return nil
}

// LockToReplace takes an ACCESS EXCLUSIVE lock on an object, before its descriptor is overwritten by Replace.
func (x *Executor) LockToReplace(id desc.ID) error {
	return x.editor().lockObject(id, kv.AccessExclusive)
}

// LockToMerge prepares a table for a merge of database branches: it checks that the user owns the table, and locks out
// other writers.
func (x *Executor) LockToMerge(r *desc.Relation) error {
	j := x.authorizer()
	if err := j.checkRelationOwner(r); err != nil {
		return err
	}
	return j.lock(r.OID, kv.ExclusiveMode)
}

// Replace stores a descriptor, or deletes it if o is nil, without any check of privileges or dependencies. The caller
// has locked a relation; other objects are locked here.
func (x *Executor) Replace(id desc.ID, o desc.Object) error {
	if id.Class != desc.ClassRelation && id.Class != desc.ClassStatistics && id.Class != desc.ClassTrigger {
		if err := x.editor().lockObject(id, kv.ShareUpdateExclusive); err != nil {
			return err
		}
	}
	if o == nil {
		return x.locking.Writer.Delete(x.Context, id)
	}
	return x.locking.Writer.Put(x.Context, o)
}
