package branch

import (
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
)

func branchCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_branch", words, option{long: "delete", short: 'd'}, option{long: "D", short: 'D'}, option{long: "force", short: 'f'},
		option{long: "move", short: 'm'}, option{long: "copy", short: 'c'})
	names, deletes := line.operands, line.has("delete") || line.has("D")
	switch {
	case err != nil:
	case deletes && len(names) > 0 && !line.has("move") && !line.has("copy"):
		for _, name := range names {
			if err = r.deleteBranch(name, line.has("D") || line.has("force")); err != nil {
				break
			}
		}
	case line.has("force"):
		err = pgerr.Unsupported("replacing a branch").WithHint("Delete it first, or use dolt_reset in it.")
	case len(line.values) == 0 && (len(names) == 1 || len(names) == 2):
		err = r.createBranch(names[0], append(names, "WORKING")[1])
	case len(line.values) == 1 && line.has("copy") && len(names) == 2:
		err = r.createBranch(names[1], names[0])
	case len(line.values) == 1 && line.has("move") && len(names) == 2:
		err = r.renameBranch(names[0], names[1])
	default:
		err = errInvalid("invalid arguments for dolt_branch").WithHint("It takes NAME [START], -c OLD NEW, -m OLD NEW, or -d NAME.")
	}
	return 0, err
}

// databaseName returns the name of the database of a new branch.
func (r *repository) databaseName(branch string) (string, error) {
	name := r.root.Name + "/" + branch
	if len(name) > 63 {
		return "", pgerr.Newf(pgerr.NameTooLong, "database name \"%s\" is longer than 63 bytes", name)
	}
	return name, r.checkNewName("branch", branch)
}

func (r *repository) createBranch(name, start string) error {
	if len(r.databases) > maxBranches {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d branches", maxBranches)
	}
	if head := r.commits[r.branch(r.current.OID).Head]; r.s.Uncommitted() || head != nil && head.Pin == 0 {
		return pgerr.New(pgerr.ActiveSqlTransaction, "dolt_branch cannot follow changes in the same transaction").
			WithDetail("A branch begins with committed data.")
	}
	rev, err := r.resolve(start)
	if err != nil {
		return err
	}
	d := *r.root
	if rev.database != nil {
		d = *rev.database
	}
	if d.Name, err = r.databaseName(name); err != nil {
		return err
	}
	if err := r.x.CreateBranch(&d, r.root.OID); err != nil {
		return err
	}
	base, err := r.startOf(rev, name)
	if err != nil {
		return err
	}
	want := base
	if !rev.moment.IsZero() {
		if want, err = r.open(rev); err != nil {
			return err
		}
	}
	storages, err := r.populate(&d, want, base)
	if err != nil {
		return err
	}
	if r.branch(d.OID).Head = base.commit.Hash; !rev.moment.IsZero() {
		return r.commitMoment(&d, rev, storages)
	}
	return nil
}

// startOf opens the commit that a branch is forked from.
func (r *repository) startOf(rev revision, name string) (st state, err error) {
	c := rev.commit
	if c == nil {
		if c, err = r.snapshot(rev.database, fmt.Sprintf("Create branch '%s' from %s", name, r.nameOf(rev.database))); err != nil {
			return st, err
		}
	}
	return r.open(commitRevision(c))
}

// populate gives a new database the objects and rows of a state, and returns its storages.
func (r *repository) populate(d *desc.Database, want, base state) (storages []kv.StorageID, err error) {
	objects, err := r.restorable(want)
	if err == nil {
		err = r.copyLargeObjects(want, d.OID)
	}
	if err != nil {
		return nil, err
	}
	f := r.newForker(want, base)
	_, catalogs := r.s.Node()
	err = catalogs.Clone(r.ctx, r.txn, want.catalog, d.OID, func(o desc.Object) (desc.Object, error) {
		rel, ok := objects[o.ID()].(*desc.Relation)
		if !ok || rel.OID < desc.FirstUser {
			return objects[o.ID()], nil
		}
		err := f.renew(rel)
		if hasEntries(want.catalog, rel) {
			storages = append(storages, kv.StorageID(rel.Storage))
		}
		return rel, err
	})
	return storages, err
}

// commitMoment makes the first commit of a branch of a past moment. Its source descends from that commit too.
func (r *repository) commitMoment(d *desc.Database, rev revision, storages []kv.StorageID) (err error) {
	c := r.newCommit(d.OID, r.tipsOf(rev), fmt.Sprintf("Create branch '%s' from %s", r.nameOf(d), rev.text))
	c.Automatic, c.Time = true, rev.moment
	if c.LargeObjects, err = hasLargeObjects(r.ctx, r.txn, d.OID); err != nil {
		return err
	} else if c.LargeObjects {
		storages = append(storages, largeobject.Storage)
	}
	source := r.branch(rev.database.OID)
	r.branch(d.OID).Head, source.Snapshots = c.Hash, append(source.Snapshots, c.Hash)
	c.Pin, err = r.txn.Forks().Pin(r.ctx, append(storages, store.Storage))
	return err
}

func (r *repository) existingBranch(name string) (*desc.Database, error) {
	switch d := r.databaseOf(name); d {
	case nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "branch \"%s\" does not exist", name)
	case r.root:
		return nil, errInvalid("branch \"%s\" is the database itself", name)
	default:
		return d, nil
	}
}

func (r *repository) renameBranch(from, to string) error {
	d, err := r.existingBranch(from)
	if err != nil {
		return err
	}
	name, err := r.databaseName(to)
	if err != nil {
		return err
	}
	return r.x.RenameDatabase(d, name)
}

func (r *repository) deleteBranch(name string, force bool) error {
	d, err := r.existingBranch(name)
	if err != nil {
		return err
	}
	if err := r.x.CloseBranch(d); err != nil {
		return err
	}
	if !force {
		if err := r.checkMerged(d); err != nil {
			return err
		}
	}
	before, mark := r.x.Writer.Snapshot(), r.x.Writer.Mark()
	if err := r.x.Run(&logical.DropDatabase{Database: d.OID}); err != nil {
		return err
	}
	delete(r.branches, d.OID)
	r.databases = slices.DeleteFunc(r.databases, func(other *desc.Database) bool { return other == d })
	return r.announce("DROP DATABASE", "dolt_branch", before, mark)
}

// checkMerged refuses a branch that has changed since its merge base with the current one.
func (r *repository) checkMerged(d *desc.Database) error {
	rev := revision{text: r.nameOf(d), database: d}
	base, err := r.base(r.working(), rev)
	if err != nil {
		return err
	}
	changed, err := r.differ(commitRevision(base), rev)
	if err == nil && changed {
		err = errState("branch \"%s\" is not fully merged", rev.text).WithHint("Use -D to delete it anyway.")
	}
	return err
}
