package pipeline

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// An error table has no index on the pipeline, and may have millions of rows from other loads. So the outcome of a scan is kept: a row
// that was found is looked up by its key next time, and if none was found, only another rejection makes a scan necessary.

// probeLifetime bounds the delay for rows that reach an error table in another way, such as a restore.
const probeLifetime = 10 * time.Minute

type probeKey struct {
	database, table types.OID
	pipeline        int64
}

// probe is the outcome of a scan for a pipeline's rejected rows.
type probe struct {
	row      any   // the ID of one, or nil
	rejected int64 // the pipeline's count before the scan
	at       time.Time
}

type probeCache struct {
	mu    sync.Mutex
	byKey map[probeKey]probe
}

func (c *probeCache) get(key probeKey, now time.Time) (probe, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byKey, func(_ probeKey, p probe) bool { return now.Sub(p.at) > probeLifetime })
	p, found := c.byKey[key]
	return p, found
}

func (c *probeCache) put(key probeKey, p probe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maputil.Put(&c.byKey, key, p)
}

// rejectedRows lists the pipelines that have rows in their error tables.
func rejectedRows(s ext.Session) (list []ext.Problem, err error) {
	rows, err := ext.SystemIfInstalled(s, extension, `SELECT name, owner::oid, error_table::oid, id, rejected
		FROM datapunk_pipeline.pipelines WHERE error_table IS NOT NULL ORDER BY 1`)
	if rows == nil {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if db, _ := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); db == nil || db.Root != 0 { // a branch would repeat its parent's
		return nil, nil
	}
	unreadable := map[types.OID]error{} // so that a lock is waited for once
	for _, r := range rows {
		var errorTable types.OID
		var id, rejected int64
		p := ext.Problem{Kind: "pipeline", State: "has rejected rows", Hint: "Remove the cause and call datapunk.retry_errors, or delete the rows from the error table."}
		if err := r.Scan(&p.Name, &p.Owner, &errorTable, &id, &rejected); err != nil {
			return nil, err
		}
		table := c.Relation(errorTable)
		if table == nil {
			continue
		}
		var found bool
		if unreadable[table.OID] == nil {
			unreadable[table.OID] = s.Try(func() (err error) {
				found, err = hasRejected(s, c, table, p.Name, id, rejected)
				return err
			})
		}
		p.Detail = "they are in " + ext.QualifiedName(c, table)
		if failure := unreadable[table.OID]; failure != nil {
			found, p.State, p.Detail = rejected > 0, "may have rejected rows", "its error table could not be read: "+ext.ErrorText(failure)
		}
		if found {
			list = append(list, p)
		}
	}
	return list, s.Context().Err()
}

// hasRejected reads an error table as its owner. It refuses one in which that could run the owner's code, and so delay all checks.
func hasRejected(s ext.Session, c catalog.Snapshot, table *desc.Relation, name string, id, rejected int64) (bool, error) {
	stored := func(name string, t types.OID) bool {
		_, column := table.Column(name)
		return column != nil && column.Type == t && !column.Generated
	}
	if table.Kind != desc.Table || !stored("id", types.Int8.OID) || !stored("pipeline", types.OIDText) {
		return false, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table with the stored columns id bigint and pipeline text", table.Name)
	}
	cache, key, now := &stateOf(s).probes, probeKey{c.Database(), table.OID, id}, s.Host().Now()
	last, known := cache.get(key, now)
	if known && last.row == nil && last.rejected == rejected {
		return false, nil
	}
	next := probe{rejected: rejected, at: now}
	find := func(condition safesql.SQL, args ...any) error {
		_, err := s.Run(ext.Query{Args: args, Unforced: true, Each: func(r ext.Row) error { next.row = cmp.Or[any](r[0], int64(0)); return nil },
			SQL: safesql.Format("SELECT id FROM %s WHERE pipeline = $1 %s LIMIT 1", ext.RelationName(c, table), condition).String()})
		return err
	}
	err := s.As(table.Owner, func() error {
		if last.row != nil {
			if err := find(safesql.Text("AND id = $2"), name, last.row); err != nil || next.row != nil {
				return err
			}
		}
		return find(safesql.Text(""), name)
	})
	if err == nil {
		cache.put(key, next)
	}
	return next.row != nil, err
}
