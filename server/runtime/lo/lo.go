// Package lo implements the large object functions (lo_open, loread and so on) and a session's descriptors. executor/largeobject
// stores the data.
package lo

import (
	"context"
	"io"
	"os"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/largeobject"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Descriptors are the large objects that a transaction has open. It implements function.LargeObjects.
type Descriptors struct {
	env  *stmtenv.Env
	open []*openObject
}

// New returns an empty descriptor table.
func New(env *stmtenv.Env) Descriptors { return Descriptors{env: env} }

// AnyOpen reports whether a descriptor is in use.
func (l *Descriptors) AnyOpen() bool {
	return slices.ContainsFunc(l.open, func(o *openObject) bool { return o != nil })
}

// Release passes the descriptors of released savepoints to the enclosing level.
func (l *Descriptors) Release(depth int) {
	for _, o := range l.open {
		if o != nil {
			o.depth = min(o.depth, depth)
		}
	}
}

// openObject is an open large object. Its descriptor is its index in Descriptors.open.
type openObject struct {
	oid types.OID
	// view is the snapshot of a read-only descriptor. A writable one has none and reads the latest committed data.
	view   kv.View
	offset int64
	depth  int // savepoints around it
}

// The modes of lo_open.
const (
	openWrite = 0x20000
	openRead  = 0x40000
)

// maxLargeRead is the maximum number of bytes that fit into one value.
const maxLargeRead = 1<<30 - 5

// shortRead is the largest read that skips the size check.
const shortRead = 1 << 20

func (l *Descriptors) store() largeobject.Objects {
	return largeobject.Objects{Txn: l.env.Txn, Database: l.env.Database.OID, Wait: kv.Wait{Timeout: l.env.LockTimeout()}}
}

func (l *Descriptors) checkWritable(function string) error {
	if l.env.ReadOnly {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s() in a read-only transaction", function)
	}
	return nil
}

// Create creates an empty object. With OID 0 it allocates one.
func (l *Descriptors) Create(oid types.OID) (types.OID, error) {
	if err := l.checkWritable("lo_create"); err != nil {
		return 0, err
	}
	if oid == 0 {
		w, err := l.env.CatalogWriter()
		if err != nil {
			return 0, err
		}
		if oid, err = w.NewOID(l.env.Context()); err != nil {
			return 0, err
		}
	}
	snapshot, err := l.env.Catalog()
	if err != nil {
		return 0, err
	}
	var grants []desc.Grant
	if defaults, ok := snapshot.Find(desc.DefaultGrantsOf(l.env.User.OID, 0, 'L')).(*desc.DefaultGrants); ok && len(defaults.Grants) > 0 {
		grants = slices.Clone(defaults.Grants)
	}
	err = l.store().Create(l.env.Context(), oid, l.env.User.OID, grants...)
	l.env.Txn.NextCommand()
	return oid, err
}

// Remove removes an object, and closes it wherever the session has it open.
func (l *Descriptors) Remove(oid types.OID) error {
	if err := l.checkWritable("lo_unlink"); err != nil {
		return err
	}
	ctx := l.env.Context()
	head, err := l.store().Lock(ctx, oid)
	if err != nil {
		return err
	}
	w, err := l.env.CatalogWriter()
	if err != nil {
		return err
	}
	if !l.compatible() && !privilege.Inherits(w.Snapshot(), l.env.User.OID, head.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of large object %d", oid)
	}
	for i, o := range l.open {
		if o != nil && o.oid == oid {
			l.closeObject(i)
		}
	}
	on := desc.ID{Class: desc.ClassLargeObject, OID: oid}
	if w.Snapshot().Comment(on) != nil {
		if err := w.Delete(ctx, desc.CommentID(on)); err != nil {
			return err
		}
	}
	err = l.store().Remove(ctx, oid)
	l.env.Txn.NextCommand()
	return err
}

// Exists returns an error if there is no such object.
func (l *Descriptors) Exists(oid types.OID) error {
	head, err := l.head(oid)
	if err == nil && head == nil {
		return largeobject.Undefined(oid)
	}
	return err
}

// head returns the metadata of an object, or nil.
func (l *Descriptors) head(oid types.OID) (*largeobject.Head, error) {
	view, err := l.env.Txn.View(l.env.Context())
	if err != nil {
		return nil, err
	}
	defer view.Close()
	return l.store().Head(l.env.Context(), view, oid)
}

// Held returns the privileges of a role on an object, and those that it may grant.
func (l *Descriptors) Held(role, oid types.OID) (held, grantable desc.Privilege, found bool, err error) {
	head, err := l.head(oid)
	if head == nil || err != nil {
		return 0, 0, false, err
	}
	if all := privilege.Defaults['L'].Owner; l.compatible() {
		return all, all, true, nil
	}
	snapshot, err := l.env.Catalog()
	if err == nil {
		held, grantable = privilege.Held(snapshot, role, head.Owner, 'L', head.Grants)
	}
	return held, grantable, true, err
}

// compatible reports whether lo_compat_privileges disables the privilege checks.
func (l *Descriptors) compatible() bool { return setting.LoCompatPrivileges.In(l.env) }

// Open opens an object and returns the lowest free descriptor.
func (l *Descriptors) Open(oid types.OID, mode int32) (descriptor int32, err error) {
	if mode&(openRead|openWrite) == 0 {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid flags for opening a large object: %d", mode)
	}
	ctx, o := l.env.Context(), &openObject{oid: oid, depth: l.env.Depth()}
	from, wanted := largeobject.Source(largeobject.Newest{Txn: l.env.Txn}), desc.Select
	if mode&openWrite != 0 {
		if err := l.checkWritable("lo_open(INV_WRITE)"); err != nil {
			return 0, err
		}
		wanted |= desc.Update
	} else {
		if o.view, err = l.env.Txn.View(ctx); err != nil {
			return 0, err
		}
		from = o.view
	}
	defer func() {
		if err != nil && o.view != nil {
			o.view.Close()
		}
	}()
	head, err := l.store().Head(ctx, from, oid)
	if err != nil {
		return 0, err
	}
	if head == nil {
		return 0, largeobject.Undefined(oid)
	}
	snapshot, err := l.env.Catalog()
	if err != nil {
		return 0, err
	}
	if held, _ := privilege.Held(snapshot, l.env.User.OID, head.Owner, 'L', head.Grants); held&wanted != wanted && !l.compatible() {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for large object %d", oid)
	}
	at := slices.Index(l.open, nil)
	if at < 0 {
		at = len(l.open)
		l.open = append(l.open, nil)
	}
	l.open[at] = o
	return int32(at), nil
}

func (l *Descriptors) find(descriptor int32) (*openObject, error) {
	if descriptor < 0 || int(descriptor) >= len(l.open) || l.open[descriptor] == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "invalid large-object descriptor: %d", descriptor)
	}
	return l.open[descriptor], nil
}

// writable finds an object that is open for writing.
func (l *Descriptors) writable(descriptor int32) (*openObject, error) {
	o, err := l.find(descriptor)
	if err == nil && o.view != nil {
		err = pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "large object descriptor %d was not opened for writing", descriptor)
	}
	return o, err
}

// source returns the state by which an object is read.
func (l *Descriptors) source(o *openObject) largeobject.Source {
	if o.view != nil {
		return o.view
	}
	return largeobject.Newest{Txn: l.env.Txn}
}

// Close implements function.LargeObjects.
func (l *Descriptors) Close(descriptor int32) error {
	_, err := l.find(descriptor)
	if err == nil {
		l.closeObject(int(descriptor))
	}
	return err
}

// Read returns the next n bytes; fewer at the end.
func (l *Descriptors) Read(descriptor int32, n int64) ([]byte, error) {
	o, err := l.find(descriptor)
	if err != nil {
		return nil, err
	}
	ctx, from := l.env.Context(), l.source(o)
	data, err := l.store().Read(ctx, from, o.oid, nil, o.offset, min(n, shortRead))
	if err == nil && n > shortRead && len(data) == shortRead {
		if n > maxLargeRead {
			size, err := l.store().Size(ctx, from, o.oid)
			if err != nil {
				return nil, err
			}
			if n = size - o.offset; n > maxLargeRead {
				return nil, pgerr.New(pgerr.ProgramLimitExceeded, "large object read request is too large")
			}
		}
		data, err = l.store().Read(ctx, from, o.oid, data, o.offset+shortRead, n-shortRead)
	}
	o.offset += int64(len(data))
	return data, err
}

// Write implements function.LargeObjects.
func (l *Descriptors) Write(descriptor int32, data []byte) error {
	o, err := l.writable(descriptor)
	if err != nil {
		return err
	}
	if _, err := l.store().Lock(l.env.Context(), o.oid); err != nil {
		return err
	}
	if err := l.store().Write(l.env.Context(), o.oid, o.offset, data); err != nil {
		return err
	}
	o.offset += int64(len(data))
	l.env.Txn.NextCommand()
	return nil
}

// Seek sets where the next byte is read or written: from the start (0), from there (1) or from the
// end (2).
func (l *Descriptors) Seek(descriptor int32, offset int64, whence int32) (int64, error) {
	o, err := l.find(descriptor)
	if err != nil {
		return 0, err
	}
	to := offset
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		to += o.offset
	case io.SeekEnd:
		size, err := l.store().Size(l.env.Context(), l.source(o), o.oid)
		if err != nil {
			return 0, err
		}
		to += size
	default:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid whence setting: %d", whence)
	}
	if to < 0 || to > largeobject.MaxSize {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid large object seek target: %d", to)
	}
	o.offset = to
	return to, nil
}

// Truncate implements function.LargeObjects.
func (l *Descriptors) Truncate(descriptor int32, size int64) error {
	o, err := l.writable(descriptor)
	if err != nil {
		return err
	}
	if size < 0 || size > largeobject.MaxSize {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid large object truncation target: %d", size)
	}
	if _, err := l.store().Lock(l.env.Context(), o.oid); err != nil {
		return err
	}
	err = l.store().Truncate(l.env.Context(), o.oid, size)
	l.env.Txn.NextCommand()
	return err
}

// Import makes an object of a file of the server.
func (l *Descriptors) Import(name string, oid types.OID) (types.OID, error) {
	if err := l.checkWritable("lo_import"); err != nil {
		return 0, err
	}
	file, err := os.Open(name)
	if err != nil {
		code, text := oserr.Describe(err)
		return 0, pgerr.Newf(code, "could not open server file \"%s\": %s", name, text)
	}
	defer file.Close()
	if oid, err = l.Create(oid); err != nil {
		return 0, err
	}
	buffer := make([]byte, 512*largeobject.PageSize)
	for offset := int64(0); ; {
		n, err := io.ReadFull(file, buffer)
		if err := l.store().Write(l.env.Context(), oid, offset, buffer[:n]); err != nil {
			return 0, err
		}
		offset += int64(n)
		switch err {
		case nil:
		case io.EOF, io.ErrUnexpectedEOF:
			l.env.Txn.NextCommand()
			return oid, nil
		default:
			code, text := oserr.Describe(err)
			return 0, pgerr.Newf(code, "could not read server file \"%s\": %s", name, text)
		}
	}
}

// Export writes an object into a file of the server.
func (l *Descriptors) Export(oid types.OID, name string) error {
	descriptor, err := l.Open(oid, openRead)
	if err != nil {
		return err
	}
	defer l.closeObject(int(descriptor))
	failed := func(verb string, err error) error {
		code, text := oserr.Describe(err)
		return pgerr.Newf(code, "could not %s server file \"%s\": %s", verb, name, text)
	}
	file, err := os.Create(name)
	if err != nil {
		return failed("create", err)
	}
	for {
		data, err := l.Read(descriptor, 512*largeobject.PageSize)
		if err != nil {
			file.Close()
			return err
		}
		if len(data) == 0 {
			break
		}
		if _, err := file.Write(data); err != nil {
			file.Close()
			return failed("write", err)
		}
	}
	if err := file.Close(); err != nil {
		return failed("write", err)
	}
	return nil
}

func (l *Descriptors) closeObject(descriptor int) {
	if o := l.open[descriptor]; o != nil && o.view != nil {
		o.view.Close()
	}
	l.open[descriptor] = nil
}

// RollbackTo closes the descriptors that were opened at a greater savepoint depth; -1 closes all.
func (l *Descriptors) RollbackTo(savepoints int) {
	for i, o := range l.open {
		if o != nil && o.depth > savepoints {
			l.closeObject(i)
		}
	}
}

// CatalogRows returns the rows of pg_largeobject or pg_largeobject_metadata.
func (l *Descriptors) CatalogRows(ctx context.Context, table types.OID) (*vector.Batch, error) {
	view, err := l.env.Txn.View(ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	snapshot, err := l.env.Catalog()
	if err != nil {
		return nil, err
	}
	return l.env.System.Collect(table, func(r *system.Rows) error {
		if table == desc.ClassLargeObject {
			return l.store().Pages(ctx, view, func(oid types.OID, page int32, data []byte) error {
				r.Add(oid, page, data)
				return nil
			})
		}
		return l.store().Each(ctx, view, func(oid types.OID, head *largeobject.Head) error {
			r.Add(oid, head.Owner, system.ACL(snapshot, head.Grants))
			return nil
		})
	})
}

// IsCatalog reports whether rel is pg_largeobject or pg_largeobject_metadata.
func IsCatalog(rel *desc.Relation) bool {
	return rel.OID == desc.ClassLargeObject || rel.OID == desc.LargeObjectHeads
}
