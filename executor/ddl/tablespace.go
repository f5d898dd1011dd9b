package ddl

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// tablespaceDDL creates and drops tablespaces, and assigns relations to them.
type tablespaceDDL struct{ authorizer }

// desc.Relation.Space is a relation's tablespace, or 0 for the database's default tablespace.

// Tablespaces is the component of a node that keeps data files in the directories or buckets of their tablespaces. It
// watches the committed catalog and moves files on its own, so DDL needs it only for these checks.
type Tablespaces interface {
	// InDataDirectory reports whether a location is within the node's data directory.
	InDataDirectory(location string) bool
	// Probe checks that files can be stored in a new tablespace.
	Probe(context.Context, *desc.Tablespace) error
	// Vacate waits until the node no longer needs any file in a tablespace. The tablespace must have no relations left.
	Vacate(context.Context, *desc.Tablespace) error
}

const bucketScheme = "s3://"

func (x tablespaceDDL) createTablespace(u *logical.CreateTablespace) error {
	switch {
	case u.Location == "" && setting.AllowInPlaceTablespaces.In(x.Env.Settings):
	case strings.Contains(u.Location, "'"):
		return pgerr.New(pgerr.InvalidName, "tablespace location cannot contain single quotes")
	case !strings.HasPrefix(u.Location, "/") && !strings.HasPrefix(u.Location, bucketScheme):
		return pgerr.New(pgerr.InvalidObjectDefinition, "tablespace location must be an absolute path")
	}
	if err := checkTablespaceName(u.Name); err != nil {
		return err
	}
	taken, err := x.claimName(u.Lookup())
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "tablespace \"%s\" already exists", u.Name)
	}
	t := u.Tablespace
	if u.Location != "" {
		if err := x.setLocation(&t, u.Location); err != nil {
			return err
		}
	}
	t.Owner = cmp.Or(t.Owner, x.User)
	if t.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, &t)
}

// setLocation checks the location of a new tablespace, and stores it in its canonical form.
func (x tablespaceDDL) setLocation(t *desc.Tablespace, location string) (err error) {
	if rest, inBucket := strings.CutPrefix(location, bucketScheme); inBucket {
		t.Location = bucketScheme + strings.TrimRight(rest, "/")
		err = x.checkBucket(t.Location)
	} else {
		t.Location = path.Clean(location)
		err = x.checkLocation(t.Location)
	}
	if err != nil || x.Tablespaces == nil {
		return err
	}
	if x.Tablespaces.InDataDirectory(t.Location) { // the data directory may be renamed, and is partly erased at startup
		x.notice(pgerr.SuccessfulCompletion, "tablespace \"%s\" stores no files, because its location is inside the data directory", t.Name)
		return nil
	}
	t.Stores = true
	return x.Tablespaces.Probe(x.Context, t)
}

func (x tablespaceDDL) checkBucket(url string) error {
	if rest := url[len(bucketScheme):]; !fs.ValidPath(rest) || strings.ContainsAny(rest, "@?#") {
		return pgerr.New(pgerr.InvalidObjectDefinition, "tablespace location must have the form s3://BUCKET/PREFIX").
			WithHint("The endpoint and the keys come from the server's environment.")
	}
	for o := range x.Writer.Snapshot().All(desc.ClassTablespace) {
		if o.(*desc.Tablespace).Location == url {
			return pgerr.Newf(pgerr.ObjectInUse, "location \"%s\" already in use as a tablespace", url)
		}
	}
	return nil
}

// checkLocation checks that the location of a new tablespace is a directory that no other tablespace has.
func (x tablespaceDDL) checkLocation(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return pgerr.Newf(pgerr.UndefinedFile, "directory \"%s\" does not exist", dir)
	case err != nil:
		return pgerr.Newf(pgerr.InsufficientPrivilege, "could not stat directory \"%s\": %v", dir, errors.Unwrap(err))
	case !info.IsDir():
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" exists but is not a directory", dir)
	}
	for o := range x.Writer.Snapshot().All(desc.ClassTablespace) {
		if other, err := os.Stat(o.(*desc.Tablespace).Location); err == nil && os.SameFile(info, other) {
			return pgerr.Newf(pgerr.ObjectInUse, "directory \"%s\" already in use as a tablespace", dir)
		}
	}
	return nil
}

func checkTablespaceName(name string) error {
	if !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return pgerr.Newf(pgerr.ReservedName, "unacceptable tablespace name \"%s\"", name).
		WithDetail("The prefix \"pg_\" is reserved for system tablespaces.")
}

func (x tablespaceDDL) dropTablespace(u *logical.DropTablespace) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	t, ok := x.Writer.Snapshot().Get(desc.ClassTablespace, u.Space).(*desc.Tablespace)
	if !ok {
		return ErrChanged
	}
	if err := x.checkOwner(t.ID()); err != nil {
		return err
	}
	full := false
	uses := func(d *desc.Database, m *store.Summary) bool {
		return d.Space == t.OID || slices.Contains(m.Tablespaces, t.OID)
	}
	for _, d := range x.env.Catalogs.Databases(uses) {
		catalog, err := x.env.Catalogs.Latest(d.OID)
		if err != nil {
			return err
		}
		if d.OID == x.Database {
			catalog = x.Writer.Snapshot()
		}
		full = full || d.Space == t.OID
		for _, r := range relationsInTablespace(catalog, t.OID) {
			if !isPartitionedParent(catalog, r) {
				full = true
				continue
			}
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "tablespace \"%s\" cannot be dropped because some objects depend on it", t.Name).
				WithDetail("tablespace for %s %s", relationKindNames[r.Kind], x.relationName(r))
		}
	}
	if full {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "tablespace \"%s\" is not empty", t.Name)
	}
	if t.Stores && x.Tablespaces != nil {
		if err := x.Tablespaces.Vacate(x.Context, t); err != nil {
			return err
		}
	}
	if err := x.deleteComment(t.ID()); err != nil {
		return err
	}
	return x.Writer.Delete(x.Context, t.ID())
}

// relationsInTablespace returns the user's relations of a database whose Space is space.
func relationsInTablespace(catalog catalog.Snapshot, space types.OID) (list []*desc.Relation) {
	for o := range catalog.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.Space == space && r.OID >= desc.FirstUser {
			list = append(list, r)
		}
	}
	return list
}

// isPartitionedParent reports whether r is a partitioned table or index, which stores nothing in its tablespace.
func isPartitionedParent(catalog catalog.Snapshot, r *desc.Relation) bool {
	return r.Partition != nil || r.Index != nil && catalog.Relation(r.Index.Table).Partition != nil
}

// databaseTablespace returns the default tablespace of the current database.
func (x tablespaceDDL) databaseTablespace() types.OID {
	d, _ := x.Writer.Snapshot().Get(desc.ClassDatabase, x.Database).(*desc.Database)
	return cmp.Or(d.Space, desc.DefaultSpace)
}

// chooseTablespace returns the tablespace of a new relation: the named one, or else the session's default. It returns 0
// for the database's default tablespace.
func (x tablespaceDDL) chooseTablespace(named types.OID, persistence desc.Persistence,
	partitioned bool) (types.OID, error) {
	space := named
	if space == 0 {
		var err error
		if space, err = x.defaultTablespace(persistence); space == 0 || err != nil {
			return 0, err
		}
	}
	if space == x.databaseTablespace() {
		if partitioned {
			return 0, pgerr.New(pgerr.FeatureNotSupported, "cannot specify default tablespace for partitioned relations")
		}
		return 0, nil
	}
	return space, x.mayPlace(space)
}

// mayPlace checks the CREATE privilege on a tablespace.
func (x tablespaceDDL) mayPlace(space types.OID) error {
	snapshot := x.Writer.Snapshot()
	if err := x.tablespaceSecurable(space).Allows(snapshot, x.User, desc.Create); err != nil {
		return err
	}
	if space == desc.GlobalSpace {
		return pgerr.New(pgerr.InvalidParameterValue, "only shared relations can be placed in pg_global tablespace")
	}
	return nil
}

// defaultTablespace returns the tablespace of default_tablespace, or the first of temp_tablespaces for a temporary
// relation. It returns 0 if there is none.
func (x tablespaceDDL) defaultTablespace(persistence desc.Persistence) (types.OID, error) {
	entry := setting.DefaultTablespace
	if persistence == desc.Temp {
		entry = setting.TempTablespaces
	}
	name, _, _ := strings.Cut(entry.In(x.Env.Settings), ",")
	switch name = strings.Trim(strings.TrimSpace(name), `"`); name {
	case "":
		return 0, nil
	case "pg_default":
		return desc.DefaultSpace, nil
	case "pg_global":
		return desc.GlobalSpace, nil
	}
	if t, ok := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassTablespace, Name: name}).(*desc.Tablespace); ok {
		return t.OID, nil
	}
	return 0, nil // dropped since it was set
}

// MayPlace checks the CREATE privilege on a tablespace. The database's default tablespace needs none.
func (x *Executor) MayPlace(space types.OID) error {
	j := x.authorizer()
	if space == j.tablespaces().databaseTablespace() {
		return nil
	}
	return j.tablespaceSecurable(space).Allows(x.Writer.Snapshot(), x.User, desc.Create)
}

// setTablespace runs SET TABLESPACE.
func (x tablespaceDDL) setTablespace(oid, space types.OID) error {
	if space == x.databaseTablespace() {
		space = 0
	} else if err := x.mayPlace(space); err != nil {
		return err
	}
	if err := x.changeRelation(oid, func(r *desc.Relation) { r.Space = space }); err != nil {
		return err
	}
	return x.storage().checkPlacement(oid)
}

// MoveIndexes moves one index of a table to a tablespace, or all if index is 0.
func (x *Executor) MoveIndexes(r *desc.Relation, index, space types.OID) error {
	j := x.authorizer()
	for _, oid := range r.Indexes {
		if index != 0 && oid != index {
			continue
		}
		if err := j.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		if err := j.tablespaces().setTablespace(oid, space); err != nil {
			return err
		}
	}
	return nil
}

func (x tablespaceDDL) moveAll(u *logical.MoveAll) error {
	from, own := u.From, x.databaseTablespace()
	if from == own {
		from = 0
	}
	if u.From == desc.GlobalSpace || u.To == desc.GlobalSpace {
		return pgerr.New(pgerr.InvalidParameterValue, "cannot move relations in to or out of pg_global tablespace")
	}
	if u.To != own {
		if err := x.mayPlace(u.To); err != nil {
			return err
		}
	}
	if u.From == u.To {
		return nil
	}
	moved := false
	for _, r := range relationsInTablespace(x.Writer.Snapshot(), from) {
		if r.Kind != u.Kind || u.Owners != nil && !slices.Contains(u.Owners, r.Owner) || isPartitionedParent(x.Writer.Snapshot(), r) {
			continue
		}
		if err := x.checkRelationOwner(r); err != nil {
			return err
		}
		wait := kv.Wait{Timeout: x.LockTimeout}
		if u.NoWait {
			wait.Policy = kv.NoWait
		}
		if err := x.Txn.LockRelation(x.Context, x.lockID(r.OID), kv.AccessExclusive, wait); err != nil {
			return err
		}
		if err := x.setTablespace(r.OID, u.To); err != nil {
			return err
		}
		moved = true
	}
	if !moved {
		x.notice(pgerr.NoDataFound, "no matching relations in tablespace \"%s\" found", u.FromName)
	}
	return nil
}
