package resultcache

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Request is one execution of a query.
type Request struct {
	Query   *Query
	Env     *eval.Env
	View    kv.View
	Catalog catalog.Snapshot
	// Locked lists relations that include all partitions that the execution may read. If it is nil, all partitions count.
	Locked []logical.Use
	// Bypass is the session's reason not to use the cache, or empty.
	Bypass string

	Database, User, TempSchema types.OID
	SearchPath                 string
	Settings                   Digest
}

// Peek returns the status that Open would have, without counting as an access or asking other nodes.
func (c *Cache) Peek(r *Request) string {
	key, v, reason := r.identify()
	switch {
	case reason != "":
		return bypassed(reason)
	case c.contains(key, v):
		return statusHit
	}
	return statusMiss
}

// Open looks up the result. The Access must be closed.
func (c *Cache) Open(r *Request) *Access {
	key, v, reason := r.identify()
	if reason != "" {
		c.bypasses.Add(1)
		return &Access{Status: bypassed(reason)}
	}
	found, limit := c.get(key, v)
	if found != nil {
		return &Access{Status: statusHit, cache: c, hit: true, pinned: found, unread: *found}
	}
	if fetched := c.fetch(r, key, v, limit); fetched != nil {
		return fetched
	}
	return &Access{Status: statusMiss, cache: c, key: key, limit: limit, recorded: &result{version: v}}
}

const statusHit, statusPeerHit, statusMiss = "hit", "peer hit", "miss"

func bypassed(reason string) string { return "not used (" + reason + ")" }

// identify returns the key and version of the result, or the reason why the cache does not apply.
func (r *Request) identify() (key Digest, v version, reason string) {
	switch {
	case r.Query.reason != "":
		return key, v, r.Query.reason
	case r.Bypass != "":
		return key, v, r.Bypass
	}
	if v, reason = r.version(); reason != "" {
		return key, v, reason
	}
	text := append(make([]byte, 0, 256), r.Settings[:]...)
	for _, oid := range []types.OID{r.Database, r.User, r.TempSchema} {
		text = binary.AppendUvarint(text, uint64(oid))
	}
	if text, reason = r.Query.appendKey(appendString(text, r.SearchPath), r.Env); reason != "" {
		return key, v, reason
	}
	return sha256.Sum256(text), v, ""
}

// version implements RC2. Commits publish table versions before any snapshot includes them, so a version that is read after the
// snapshot was taken misses no commit that the snapshot sees.
func (r *Request) version() (v version, reason string) {
	view, ok := kv.As[kv.VersionedView](r.View)
	if !ok {
		return v, "the store has no table versions"
	}
	v.schema = r.Query.schema
	for storage := range r.storages {
		last, own := view.StorageVersion(storage)
		if own {
			return v, "uncommitted writes"
		}
		v.tables = max(v.tables, last)
	}
	if v.tables > r.View.Snapshot() {
		return v, "a table has changed since the snapshot"
	}
	return v, ""
}

// storages yields those of the tables, and of the partitions that remain after pruning.
func (r *Request) storages(yield func(kv.StorageID) bool) {
	q := r.Query
	list := q.tables
	if r.Locked == nil {
		list = slices.AppendSeq(slices.Clip(list), maps.Values(q.partitions))
	}
	for _, storage := range list {
		if !yield(storage) {
			return
		}
	}
	for _, u := range r.Locked {
		if storage, found := q.partitions[u.Relation]; found && !yield(storage) {
			return
		}
	}
}

// appendKey appends the query's shape and the current values of its inputs.
func (q *Query) appendKey(text []byte, env *eval.Env) (_ []byte, reason string) {
	text = append(text, q.shape[:]...)
	for _, input := range q.inputs {
		v, err := evaluate(input, env)
		if err != nil { // the query raises it, if it needs the value
			return nil, "an expression fails"
		}
		if len(text)+valueSize(v, 0) > maxKeyBytes {
			return nil, tooLarge
		}
		text = appendValue(text, v, 0)
	}
	return text, ""
}

func evaluate(e expr.Expr, env *eval.Env) (*vector.Vector, error) {
	switch e := e.(type) {
	case *expr.Const:
		return e.Value, nil
	case *expr.Param:
		return env.Params[e.N-1], nil
	}
	compiled, err := eval.Compile(e, nil, env)
	if err != nil {
		return nil, err
	}
	return compiled.Value()
}

// HashSettings returns the digest of a session's settings, less those known not to affect results. Placeholder settings are read only by
// current_setting, whose value is part of the key. So is search_path.
func HashSettings(all iter.Seq2[string, string]) Digest {
	var pairs []string
	for name, value := range all {
		d := setting.Find(name)
		if d == nil || d.Aside() || value == d.Default || name == "search_path" || operational(d) {
			continue
		}
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return sha256.Sum256([]byte(strings.Join(pairs, "\x00")))
}

// operational reports whether a setting only says where and with which resources a query runs. Such settings differ between nodes.
func operational(d *setting.Setting) bool {
	switch d.Name {
	case "datapunk.cache_policy", "datapunk.cache_peers", "datapunk.max_staleness", "datapunk.balance_reads", "datapunk.coordinator",
		"datapunk.memory", "in_hot_standby", "transaction_read_only":
		return true
	}
	return d.Context == setting.Startup && d.Extension == "" || d.Extension == "caches" ||
		strings.HasPrefix(d.Name, "ssl") || strings.HasPrefix(d.Name, "datapunk.result_cache") || strings.HasPrefix(d.Name, "datapunk.tablespace_")
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
