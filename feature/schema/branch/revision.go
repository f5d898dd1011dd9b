package branch

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// revision names a state: a commit, or a branch as it is now or was at a moment.
type revision struct {
	text     string
	commit   *commit
	database *desc.Database
	moment   time.Time
}

// state is the catalog and the rows of a revision. The zero state is empty.
type state struct {
	revision
	catalog catalog.Snapshot
	view    kv.View
	// types, if not nil, replaces the catalog for reading values.
	types catalog.Snapshot
	// padded says that composite types have more attributes in types than in catalog.
	padded bool
}

var (
	momentPattern   = regexp.MustCompile(`^(.*)@\{(.*)\}$`)
	ancestorPattern = regexp.MustCompile(`[~^][0-9]*`)
	revisionPattern = regexp.MustCompile(`^([^~^]*)((?:[~^][0-9]*)*)$`)
)

// resolve parses a revision.
func (r *repository) resolve(text string) (revision, error) {
	if m := momentPattern.FindStringSubmatch(text); m != nil {
		return r.resolveMoment(text, m[1], m[2])
	}
	m := revisionPattern.FindStringSubmatch(text)
	if m == nil {
		return revision{}, errUnknown(text)
	}
	rev := revision{text: text}
	switch name := m[1]; {
	case strings.EqualFold(name, "WORKING"), strings.EqualFold(name, "STAGED"):
		rev.database = r.current
	case strings.EqualFold(name, "HEAD"):
		var err error
		if rev.commit, err = r.head(r.current); err != nil {
			return rev, err
		}
	case name == "MERGE_HEAD" && r.branch(r.current.OID).Merge != nil:
		rev.commit = r.commits[r.branch(r.current.OID).Merge.Source]
	case r.databaseOf(name) != nil:
		rev.database = r.databaseOf(name)
	case r.tags[name] != nil:
		rev.commit = r.commits[r.tags[name].Commit]
	case r.commits[name] != nil:
		rev.commit = r.commits[name]
	default:
		return rev, errUnknown(name)
	}
	for _, step := range ancestorPattern.FindAllString(m[2], -1) {
		c, err := r.commitOf(rev)
		if err != nil {
			return rev, err
		}
		if rev.commit, rev.database = r.ancestor(c, step), nil; rev.commit == nil {
			return rev, errUnknown(text)
		}
	}
	return rev, r.checkConnect(rev)
}

func errUnknown(text string) error {
	return pgerr.Newf(pgerr.UndefinedObject, "branch, tag or commit \"%s\" does not exist", text)
}

func (r *repository) resolveMoment(text, name, moment string) (revision, error) {
	rev := revision{text: text, database: r.current}
	if !r.s.Superuser() { // it has the privileges of then, as datapunk.as_of does
		return rev, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to read a past moment")
	}
	if name != "" {
		if rev.database = r.databaseOf(name); rev.database == nil {
			return rev, errUnknown(name)
		}
	}
	value := vector.New(types.Timestamptz, 1)
	if err := ext.SetValue(r.s.Env().Format, value, 0, moment); err != nil {
		return rev, err
	}
	rev.moment, _ = ext.RowOf(r.s.Env().Format, []*vector.Vector{value}, 0)[0].(time.Time)
	if rev.moment.Unix() <= 0 || rev.moment.After(r.s.Host().Now()) {
		return rev, errInvalid("\"%s\" is not a moment of the past", moment)
	}
	return rev, r.checkConnect(rev)
}

// checkConnect requires CONNECT on the branch of a revision, if that still exists.
func (r *repository) checkConnect(rev revision) error {
	d := rev.database
	if rev.commit != nil {
		d, _ = r.catalog.Get(desc.ClassDatabase, rev.commit.Database).(*desc.Database)
	}
	if d == nil {
		return nil
	}
	return privilege.Database(d).Allows(r.catalog, r.s.User().OID, desc.Connect)
}

// ancestor follows ~N or ^N as Git does. It returns nil if there is no such commit.
func (r *repository) ancestor(c *commit, step string) *commit {
	n, err := strconv.Atoi(step[1:])
	if err != nil && len(step) > 1 {
		return nil
	} else if err != nil {
		n = 1
	}
	if step[0] == '^' && n > 1 {
		if n > len(c.Parents) {
			return nil
		}
		return r.commits[c.Parents[n-1]]
	}
	for ; n > 0 && c != nil; n-- {
		if c.Orphan || len(c.Parents) == 0 {
			return nil
		}
		c = r.commits[c.Parents[0]]
	}
	return c
}

// firstParents returns a commit, which may be nil, and the earlier heads of its branch.
func (r *repository) firstParents(c *commit) map[*commit]bool {
	line := map[*commit]bool{}
	for ; c != nil; c = r.ancestor(c, "~") {
		line[c] = true
	}
	return line
}

func (r *repository) head(d *desc.Database) (*commit, error) {
	if c := r.commits[r.branch(d.OID).Head]; c != nil {
		return c, nil
	}
	return nil, errState("branch \"%s\" has no commit", r.nameOf(d)).WithHint("Make one with dolt_commit('-m', 'message').")
}

// commitOf returns the commit of a revision, which for a branch is its head.
func (r *repository) commitOf(rev revision) (*commit, error) {
	switch {
	case rev.commit != nil:
		return rev.commit, nil
	case !rev.moment.IsZero():
		return nil, errInvalid("\"%s\" is no commit", rev.text).WithHint("Create a branch of that moment first.")
	}
	return r.head(rev.database)
}

// tipsOf returns the commits that a revision descends from.
func (r *repository) tipsOf(rev revision) (tips []string) {
	switch {
	case rev.commit != nil:
		return []string{rev.commit.Hash}
	case rev.moment.IsZero():
		return r.branch(rev.database.OID).tips()
	}
	b := r.branch(rev.database.OID)
	line := r.firstParents(r.commits[b.Head])
	for _, c := range slices.Backward(r.ancestors(b.tips()...)) {
		if c.Time.Before(rev.moment) && (c.Database == rev.database.OID || line[c]) {
			return []string{c.Hash}
		}
	}
	return nil
}

func (r *repository) base(a, b revision) (*commit, error) {
	if c := r.mergeBase(r.tipsOf(a), r.tipsOf(b)); c != nil {
		return c, nil
	}
	return nil, errState("\"%s\" and \"%s\" have no common ancestor", a.text, b.text)
}

func commitRevision(c *commit) revision { return revision{text: c.Hash, commit: c} }

func (r *repository) working() revision { return revision{text: "WORKING", database: r.current} }

// open opens the state of a revision until the repository is closed.
func (r *repository) open(rev revision) (st state, err error) {
	st.revision = rev
	db, catalogs := r.s.Node()
	var database types.OID
	switch {
	case r.txn.Forks() == nil:
		return st, pgerr.Unsupported("reading a branch in a dry run")
	case rev.commit != nil && rev.commit.Pin == 0:
		return st, pgerr.Newf(pgerr.ActiveSqlTransaction, "commit %s cannot be read before its transaction ends", rev.commit.Hash)
	case rev.commit != nil:
		database = rev.commit.Database
		st.view, err = r.txn.Forks().Pinned(r.ctx, rev.commit.Pin)
	case !rev.moment.IsZero():
		session := db.NewSession()
		r.closers, database = append(r.closers, session.Close), rev.database.OID
		st.view, err = session.Begin(kv.TxnOptions{Past: kv.TimestampOf(rev.moment)}).View(r.ctx)
	case r.x != nil:
		database = rev.database.OID
		st.view, err = r.txn.Newest(r.ctx)
	default:
		database = rev.database.OID
		st.view, err = r.txn.View(r.ctx)
	}
	switch {
	case errors.Is(err, kv.ErrTooOld):
		return st, pgerr.Newf(pgerr.SnapshotTooOld, "the moment of \"%s\" is no longer kept", rev.text).
			WithHint("The past is kept for as long as datapunk.history says, and not over a restart.")
	case errors.Is(err, kv.ErrNotPinned):
		return st, errUnknown(rev.text)
	case err != nil:
		return st, err
	}
	r.closers = append(r.closers, st.view.Close)
	if rev.database == r.current && rev.moment.IsZero() && r.s.Uncommitted() {
		st.catalog, err = r.s.Catalog() // descriptors are written at the commit
		return st, err
	}
	if st.catalog, err = catalogs.SnapshotAt(r.ctx, st.view, database); err != nil {
		return st, err
	}
	st.catalog = st.catalog.At(r.catalog.Level())
	if !rev.moment.IsZero() && !exists(st.catalog) {
		return st, errInvalid("branch \"%s\" did not exist at that moment", r.nameOf(rev.database))
	}
	return st, nil
}

// exists reports whether a catalog has any schema of its own.
func exists(c catalog.Snapshot) bool {
	for o := range c.All(desc.ClassSchema) {
		if oid := o.ID().OID; oid == types.Public || oid >= desc.FirstUser {
			return true
		}
	}
	return false
}

// openPair opens two revisions. If to is empty, from is A..B, or A...B for the changes of B since the merge base.
func (r *repository) openPair(from, to string) (a, b state, err error) {
	sinceBase := false
	if to == "" {
		separator := ".."
		if sinceBase = strings.Contains(from, "..."); sinceBase {
			separator = "..."
		}
		if from, to, _ = strings.Cut(from, separator); to == "" {
			return a, b, errInvalid("expected two revisions, or a range such as 'main..feature'")
		}
	}
	if a.revision, err = r.resolve(from); err != nil {
		return a, b, err
	}
	if b.revision, err = r.resolve(to); err != nil {
		return a, b, err
	}
	if sinceBase {
		base, err := r.base(a.revision, b.revision)
		if err != nil {
			return a, b, err
		}
		a.revision = commitRevision(base)
	}
	if a, err = r.open(a.revision); err == nil {
		b, err = r.open(b.revision)
	}
	return a, b, err
}

// WithRevision calls read with a branch or commit of the session's database. It reports false if the text names none.
func WithRevision(s ext.Session, text string, read func(object.Source) error) (found bool, err error) {
	r, err := openRepository(s)
	if err != nil {
		return false, err
	}
	defer r.close()
	if len(r.databases) == 1 && len(r.commits) == 0 && !momentPattern.MatchString(text) {
		return false, nil // the database does not use branches
	}
	rev, err := r.resolve(text)
	if pgerr.Is(err, pgerr.UndefinedObject) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	st, err := r.open(rev)
	if err != nil {
		return false, err
	}
	return true, read(r.objects(st))
}

func hashOf(r *repository, args ext.Row) (any, error) {
	rev, err := r.resolve(args.Text(0))
	if err != nil {
		return nil, err
	}
	c, err := r.commitOf(rev)
	if err != nil {
		return nil, err
	}
	return c.Hash, nil
}

func mergeBaseOf(r *repository, args ext.Row) (any, error) {
	a, err := r.resolve(args.Text(0))
	if err != nil {
		return nil, err
	}
	b, err := r.resolve(args.Text(1))
	if err != nil {
		return nil, err
	}
	c, err := r.base(a, b)
	if err != nil {
		return nil, err
	}
	return c.Hash, nil
}
