package lineage

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// maxEdges is how many a database keeps. Up to a hundredth more are stored before the oldest are removed.
const maxEdges = 100_000

// record is an edge of an executed statement, as it is stored (docs/format/lineage.md).
type record struct {
	edge
	// Names are those that the source has had, beginning with the one under which the statement read it.
	Names []name `json:"names,omitempty"`
	// Bypass marks an edge that stands for a path through other relations. It is shown only if the graph lacks such a path.
	Bypass bool `json:"bypass,omitempty"`
	// Prepared is unique for a prepared transaction, which stores its own records and must not lock those of others.
	Prepared string `json:"prepared,omitempty"`
}

// recordID is the same for all executions that make an edge.
type recordID [16]byte

func (r record) id() recordID {
	r.LastRun, r.Names = time.Time{}, nil
	digest := sha256.Sum256([]byte(textutil.JSON(r)))
	return recordID(digest[:len(recordID{})])
}

func (id recordID) String() string { return hex.EncodeToString(id[:]) }

func decodeRecord(value []byte) (r record, err error) {
	if json.Unmarshal(value, &r) != nil || r.Kind > rowsOnly {
		return r, pgerr.New(pgerr.DataCorrupted, "invalid record of lineage")
	}
	return r, nil
}

// distinct keeps the latest of the records that have one id.
func distinct(list []record) (out []record) {
	type key struct { // cheaper than the digest
		edge
		bypass   bool
		prepared string
	}
	places := make(map[key]int, len(list))
	for _, r := range list {
		id := key{edge{To: r.To, source: r.source, Via: r.Via}, r.Bypass, r.Prepared}
		if i, found := places[id]; !found {
			places[id], out = len(out), append(out, r)
		} else if r.LastRun.After(out[i].LastRun) {
			out[i] = r
		}
	}
	return out
}

// store has records of the session's database.
type store interface {
	load() ([]record, error)
	// put adds records, or replaces those with their ids.
	put([]record) error
	delete([]record) error
}

// stores returns the places that may have records.
func stores(s ext.Session) ([]store, error) {
	installed, err := ext.Installed(s, storeExtension)
	if !installed {
		return []store{sharedStore{s}}, err
	}
	return []store{sharedStore{s}, tableStore{s}}, nil
}

// writableStore returns the table, unless it cannot be created now.
func writableStore(s ext.Session) (store, error) {
	if installed, err := ext.Installed(s, storeExtension); installed || err != nil {
		return tableStore{s}, err
	}
	if s.Try(func() error { return s.Install(storeExtension) }) != nil {
		return sharedStore{s}, s.Context().Err()
	}
	return tableStore{s}, nil
}

// loadStores returns the records of each store, and all together.
func loadStores(s ext.Session) (byStore map[store][]record, all []record, err error) {
	places, err := stores(s)
	byStore = map[store][]record{}
	for _, place := range places {
		if byStore[place], err = place.load(); err != nil {
			return nil, nil, err
		}
		all = append(all, byStore[place]...)
	}
	return byStore, all, err
}

// tableStore is the database's own table, which is copied along with it.
type tableStore struct{ s ext.Session }

// statementRows bounds the rows that one statement writes.
const statementRows = 2000

func (x tableStore) load() ([]record, error) {
	return decodeRows(x.s.System("SELECT edge FROM datapunk_lineage.edges"))
}

// outOf returns the records whose sources are among some relations.
func (x tableStore) outOf(relations []types.OID) ([]record, error) {
	return decodeRows(x.s.System("SELECT edge FROM datapunk_lineage.edges WHERE source IN (SELECT json_array_elements_text($1::json)::oid)", textutil.JSON(relations)))
}

func decodeRows(rows []ext.Row, err error) ([]record, error) {
	list := make([]record, len(rows))
	for i := 0; i < len(rows) && err == nil; i++ {
		list[i], err = decodeRecord([]byte(rows[i].Text(0)))
	}
	return list, err
}

func (x tableStore) put(list []record) error {
	_, err := x.upsert(list)
	return err
}

// givenRows is a query of the rows in the parameter that rowsOf returns.
const givenRows = "SELECT * FROM json_to_recordset($1::json) r(id text, source oid, target oid, last_run timestamptz, edge text)"

func rowsOf(list []record) string {
	var rows []map[string]any
	for _, r := range list {
		rows = append(rows, map[string]any{"id": r.id().String(), "source": r.From.OID, "target": r.To.OID,
			"last_run": r.LastRun.UTC().Truncate(time.Microsecond), "edge": textutil.JSON(r)})
	}
	return textutil.JSON(rows)
}

// insert adds new records without reading the table, which could make a serializable transaction fail.
func (x tableStore) insert(list []record) error {
	_, err := x.s.System("INSERT INTO datapunk_lineage.edges "+givenRows, rowsOf(list))
	return err
}

// upsert returns how many records were new. It does not replace one by an older one.
func (x tableStore) upsert(list []record) (added int, err error) {
	for part := range slices.Chunk(distinct(list), statementRows) {
		rows, err := x.s.System(`WITH given AS (`+givenRows+`),
			written AS (INSERT INTO datapunk_lineage.edges AS e TABLE given
				ON CONFLICT (id) DO UPDATE SET last_run = excluded.last_run, edge = excluded.edge WHERE excluded.last_run >= e.last_run)
			SELECT count(*) FROM given WHERE (SELECT true FROM datapunk_lineage.edges e WHERE e.id = given.id) IS NULL`, rowsOf(part))
		if err != nil {
			return 0, err
		}
		added += int(rows[0].Int(0))
	}
	return added, nil
}

func (x tableStore) delete(list []record) error {
	for part := range slices.Chunk(list, statementRows) {
		ids := sliceutil.Map(part, func(r record) string { return r.id().String() })
		if _, err := x.s.System("DELETE FROM datapunk_lineage.edges WHERE id IN (SELECT json_array_elements_text($1::json))", textutil.JSON(ids)); err != nil {
			return err
		}
	}
	return nil
}

// prune replaces the records of dropped objects by what remains of them, moves all to one store, and keeps only the newest.
// Statements that are not stored yet may continue a path through a dropped relation. awaited returns the relations that they name.
func prune(s ext.Session, to store, keep int, awaited func() map[types.OID]bool) error {
	byStore, stored, err := loadStores(s)
	if err != nil {
		return err
	}
	c, err := s.Host().Catalog(s.Database().Name) // it is at least as new as the records
	if err != nil {
		return err
	}
	wanted := settle(c, stored, awaited())
	for i, r := range wanted {
		if len(r.Names) == 0 { // an earlier release has stored it
			if m, found := nameOf(c, r.From); found {
				wanted[i].addName(m)
			}
		}
	}
	if len(wanted) > keep {
		unused := func(r record) int { // a name that nothing has
			if _, found := r.successor(c); r.From.isName() && !found {
				return 1
			}
			return 0
		}
		slices.SortFunc(wanted, func(a, b record) int { return cmp.Or(unused(a)-unused(b), b.LastRun.Compare(a.LastRun)) })
		wanted = wanted[:keep]
	}
	return replaceRecords(byStore, to, wanted)
}

// replaceRecords replaces the loaded records of all stores by the wanted ones in one.
func replaceRecords(loaded map[store][]record, to store, wanted []record) error {
	missing := map[string]bool{}
	for _, r := range wanted {
		missing[textutil.JSON(r)] = true
	}
	for place, list := range loaded {
		obsolete := slices.DeleteFunc(list, func(r record) bool {
			text := textutil.JSON(r)
			stays := place == to && missing[text]
			if stays {
				delete(missing, text)
			}
			return stays
		})
		if err := place.delete(obsolete); err != nil {
			return err
		}
	}
	return to.put(slices.DeleteFunc(wanted, func(r record) bool { return !missing[textutil.JSON(r)] }))
}

func forget(s ext.Session, args ext.Row) (any, error) {
	relation, c, err := ext.Relation(s, args.Text(0))
	switch {
	case err != nil:
		return nil, err
	case !privilege.Inherits(c, s.User().OID, relation.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of relation %s", relation.Name)
	case s.Setting("transaction_read_only") == "on":
		return nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute forget_lineage() in a read-only transaction")
	}
	awaitWriter(s.Context(), s.Host())
	byStore, _, err := loadStores(s)
	count := 0
	for place, list := range byStore {
		list = slices.DeleteFunc(list, func(r record) bool {
			return !exists(c, r.To.dataset()) || r.To.OID != relation.OID && rooted(c, r.To.dataset()).OID != relation.OID
		})
		if err := place.delete(list); err != nil {
			return nil, err
		}
		count += len(list)
	}
	return count, err
}
