package branch

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
)

// storage holds the repositories (docs/format/branch.md).
const storage kv.StorageID = 10

// The kinds of records.
const (
	branchRecord = 'b'
	commitRecord = 'c'
	tagRecord    = 't'
)

// commit is a recorded state of one branch.
type commit struct {
	Hash     string    `json:"-"`
	Parents  []string  `json:"parents,omitempty"`
	Database types.OID `json:"database"`
	// Pin is 0 until the transaction that makes the commit ends.
	Pin          kv.StorageID `json:"pin"`
	LargeObjects bool         `json:"largeobjects,omitempty"` // the pin has their storage
	Committer    string       `json:"committer"`
	Email        string       `json:"email,omitempty"`
	Time         time.Time    `json:"time"`
	Message      string       `json:"message"`
	// Automatic commits are made for a branch or a merge, and kept only while they are a head or a merge base.
	Automatic bool `json:"automatic,omitempty"`
	// Orphan is set if Parents[0] is not the previous head of the branch.
	Orphan bool `json:"orphan,omitempty"`
	// RecordsConversions is set if all later conversions of columns are in the catalog. Its absence only makes merges stricter.
	RecordsConversions bool `json:"conversions,omitempty"`
}

// branchState is the position of a branch in the commit graph.
type branchState struct {
	Head string `json:"head,omitempty"`
	// Snapshots are the further commits that the branch's current state descends from.
	Snapshots []string      `json:"snapshots,omitempty"`
	Merge     *pendingMerge `json:"merge,omitempty"`
}

// pendingMerge is a merge that waits for its conflicts to be resolved.
type pendingMerge struct {
	Source   string          `json:"source"`
	Message  string          `json:"message"`
	Resolved map[string]side `json:"resolved,omitempty"` // by table
}

type tag struct {
	Commit  string    `json:"commit"`
	Tagger  string    `json:"tagger"`
	Time    time.Time `json:"time"`
	Message string    `json:"message,omitempty"`
}

// repository is a database with its branches and commits, for the duration of one call.
type repository struct {
	s       engine.Session
	ctx     context.Context
	txn     kv.Txn
	catalog catalog.Snapshot // the session's

	root, current *desc.Database
	databases     []*desc.Database // the root and its branches
	graph
	stored  map[string]string // the records as they were read
	x       *ddl.Executor     // nil unless the repository is locked
	closers []func()
	// read has the tables whose rows the role was allowed to compare, each with a catalog that has it.
	read map[*desc.Relation]catalog.Snapshot
	// receipts is the result of erasures, once that has been called.
	receipts map[subjectName]receipt
	layouts  map[string]*layout // of receipts, by their text
}

func recordPrefix(root types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, storage), uint32(root))
}

func recordKey(root types.OID, kind byte, name string) string {
	return string(recordPrefix(root)) + string(kind) + name
}

func newRepository(s ext.Session) *repository {
	return &repository{s: engine.SessionOf(s), ctx: s.Context(), txn: s.Store(), read: map[*desc.Relation]catalog.Snapshot{}}
}

// locate finds the databases of the repository that a database belongs to.
func (r *repository) locate(database types.OID) (err error) {
	if r.catalog, err = r.s.Catalog(); err != nil {
		return err
	}
	if r.current, _ = r.catalog.Get(desc.ClassDatabase, database).(*desc.Database); r.current == nil {
		return pgerr.Newf(pgerr.UndefinedDatabase, "database %d does not exist", database)
	}
	r.root = catalog.RootOf(r.catalog, r.current)
	r.databases = append([]*desc.Database{r.root}, catalog.Branches(r.catalog, r.root)...)
	return nil
}

// openRepository reads the session's repository as of its snapshot.
func openRepository(s ext.Session) (*repository, error) { return openRepositoryOf(s, s.Database().OID) }

func openRepositoryOf(s ext.Session, database types.OID) (*repository, error) {
	r := newRepository(s)
	if err := r.locate(database); err != nil {
		return nil, err
	}
	view, err := r.txn.View(r.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	return r, r.load(view.Scan(r.span(), kv.ScanOptions{}))
}

// lockRepository locks and reads the session's repository for a command, which requires ownership of the database.
func lockRepository(s ext.Session, command string) (*repository, error) {
	r := newRepository(s)
	if r.txn.Forks() == nil {
		return nil, pgerr.Unsupported("%s in a dry run", command)
	}
	if s.Setting("transaction_read_only") == "on" {
		return nil, pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s() in a read-only transaction", command)
	}
	object.Flush(s.Context(), s.Host())
	if err := r.locate(s.Database().OID); err != nil {
		return nil, err
	}
	if err := privilege.Database(r.root).Owned(r.catalog, s.User().OID); err != nil {
		return nil, err
	}
	if err := r.lock(); err != nil {
		return nil, err
	}
	if err := r.s.Maintainer().Apply(); err != nil { // a command compares and replaces views as they are stored
		return nil, err
	}
	if err := r.locate(s.Database().OID); err != nil { // after the wait
		return nil, err
	}
	return r, r.load(r.txn.LatestScan(r.span(), kv.ScanOptions{}))
}

func (r *repository) lock() (err error) {
	if err = r.txn.LockRow(r.ctx, recordPrefix(r.root.OID), kv.Exclusive, r.lockWait()); err == nil {
		r.x, err = r.s.DDL()
	}
	r.participant()
	return err
}

func (r *repository) lockWait() kv.Wait { return kv.Wait{Timeout: setting.LockTimeout.In(r.s)} }

func (r *repository) span() kv.Span {
	return kv.Span{Start: recordPrefix(r.root.OID), End: recordPrefix(r.root.OID + 1)}
}

// scanAll calls fn with each row of a scan, and closes it.
func scanAll(ctx context.Context, scan kv.Scanner, fn func(key, value []byte) error) error {
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 256); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch.Key(i), batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

func (r *repository) load(scan kv.Scanner) error {
	r.graph, r.stored = newGraph(), map[string]string{}
	prefix := len(recordPrefix(0))
	return scanAll(r.ctx, scan, func(key, value []byte) error {
		r.stored[string(key)] = string(value)
		var record any
		switch name := string(key[prefix+1:]); {
		case key[prefix] == commitRecord:
			r.commits[name] = &commit{Hash: name}
			record = r.commits[name]
		case key[prefix] == tagRecord:
			r.tags[name] = &tag{}
			record = r.tags[name]
		case key[prefix] == branchRecord && len(name) == 4:
			record = r.branch(types.OID(binary.BigEndian.Uint32([]byte(name))))
		}
		if err := json.Unmarshal(value, record); err != nil {
			return fmt.Errorf("%w: branch record %q: %v", kv.ErrCorrupt, key, err)
		}
		return nil
	})
}

// save releases the commits that are no longer needed, and writes the records that have changed.
func (r *repository) save() error {
	if _, err := r.release(r.commitsToKeep()); err != nil {
		return err
	}
	records := map[string]any{}
	for hash, c := range r.commits {
		records[recordKey(r.root.OID, commitRecord, hash)] = c
	}
	for name, t := range r.tags {
		records[recordKey(r.root.OID, tagRecord, name)] = t
	}
	for database, b := range r.branches {
		if len(b.tips()) > 0 {
			records[recordKey(r.root.OID, branchRecord, string(binary.BigEndian.AppendUint32(nil, uint32(database))))] = b
		}
	}
	for key, record := range records {
		value, err := json.Marshal(record)
		if err == nil && string(value) != r.stored[key] {
			err = r.txn.Put([]byte(key), value)
		}
		if err != nil {
			return err
		}
	}
	for key := range r.stored {
		if records[key] == nil {
			if err := r.txn.Delete([]byte(key), nil); err != nil {
				return err
			}
		}
	}
	r.txn.NextCommand()
	return nil
}

// commitsToKeep returns how many commits are kept unless dolt_gc is told otherwise.
func (r *repository) commitsToKeep() int {
	if n, _ := strconv.Atoi(r.s.Setting(maxCommits)); n > 0 {
		return n
	}
	return math.MaxInt
}

// release removes the commits that graph.prune selects, and returns their number.
func (r *repository) release(keep int) (int, error) {
	removed := r.prune(keep)
	for _, c := range removed {
		if c.Pin == 0 {
			continue
		}
		if err := r.txn.Forks().Unpin(r.ctx, c.Pin); err != nil {
			return 0, err
		}
	}
	return len(removed), nil
}

// close closes the views that the repository has opened.
func (r *repository) close() {
	for i := len(r.closers) - 1; i >= 0; i-- {
		r.closers[i]()
	}
	r.closers = nil
}

// nameOf returns the branch name of one of the repository's databases.
func (r *repository) nameOf(d *desc.Database) string {
	if d.Root == 0 {
		return catalog.MainBranch
	}
	return strings.TrimPrefix(d.Name, r.root.Name+"/")
}

// databaseOf returns the database of a branch, or nil.
func (r *repository) databaseOf(name string) *desc.Database {
	return sliceutil.First(r.databases, func(d *desc.Database) bool { return r.nameOf(d) == name })
}

// forgetDropped removes a dropped database from its repository.
func forgetDropped(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		if id.Class != desc.ClassDatabase || c.After.Get(id.Class, id.OID) != nil {
			continue
		}
		d, ok := c.Before.Get(id.Class, id.OID).(*desc.Database)
		if !ok {
			continue
		}
		r := newRepository(s)
		r.root = catalog.RootOf(c.Before, d)
		if err := r.lock(); err != nil {
			return err
		}
		if err := r.load(r.txn.LatestScan(r.span(), kv.ScanOptions{})); err != nil {
			return err
		}
		if delete(r.branches, d.OID); d.Root == 0 {
			clear(r.tags)
		}
		if err := r.save(); err != nil {
			return err
		}
	}
	return nil
}
