package session

import (
	"datapunk/kv"
	"datapunk/server/session/resultcache"
	"datapunk/sql/logical"
	"datapunk/types"
)

// ReadVersion runs fn, and returns an upper bound on the last commit that changed a user's table which its statements or their routines
// have read. It is 0 if they read none. It must not be nested.
func (x extSession) ReadVersion(fn func() error) (last kv.Timestamp, err error) {
	all := x.s.extensions()
	all.read = map[types.OID]bool{}
	defer func() { all.read = nil }()
	if err := fn(); err != nil || len(all.read) == 0 {
		return 0, err
	}
	snapshot, err := x.s.snapshot()
	if err != nil {
		return 0, err
	}
	view, err := x.s.env.Txn.View(x.Context())
	if err != nil {
		return 0, err
	}
	defer view.Close()
	return resultcache.LastChange(view, snapshot, all.read), nil
}

func (x *extensions) noteRead(u logical.Use) {
	if x.read != nil {
		x.read[u.Relation] = true
	}
}
