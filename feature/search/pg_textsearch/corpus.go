package pg_textsearch

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/table"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/search/pg_textsearch/bm25"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

func sessionOf(env *function.Env) (engine.Session, error) {
	s, ok := env.Session.(engine.Session)
	if !ok {
		return nil, pgerr.Unsupported("BM25 scoring outside a session")
	}
	return s, nil
}

// corpus is a BM25 index that a function names.
type corpus struct {
	*desc.Relation
	env     *function.Env
	session engine.Session
	catalog catalog.Snapshot
}

func findCorpus(env *function.Env, name string) (c corpus, err error) {
	if name == "" {
		return c, pgerr.New(pgerr.UndefinedObject, "no BM25 index found for the left operand of <@>").
			WithHint("Create one, or name it by to_bm25query('query', 'index_name'). A partial index must be named.")
	}
	c.env = env
	if c.session, err = sessionOf(env); err != nil {
		return c, err
	}
	if c.catalog, err = c.session.Catalog(); err != nil {
		return c, err
	}
	oid, err := resolve(env.Format.Names, name)
	switch c.Relation = c.catalog.Relation(oid); {
	case pgerr.Is(err, pgerr.InsufficientPrivilege):
		return c, err
	case c.Relation == nil:
		return c, pgerr.Newf(pgerr.UndefinedObject, "index \"%s\" does not exist", name)
	case c.Index == nil || c.Index.Method != "bm25":
		return c, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a bm25 index", c.Name)
	}
	return c, nil
}

// resolve takes an OID, a name in its exact spelling, or one as SQL writes it.
func resolve(names format.Names, name string) (types.OID, error) {
	if oid, err := strconv.ParseUint(name, 10, 32); err == nil {
		return types.OID(oid), nil
	}
	if oid, err := names.RegIn("regclass", format.QuoteIdent(name)); err == nil {
		return oid, nil
	}
	return names.RegIn("regclass", name)
}

// checkReadable is needed since a score shows whether a word is in the index.
func (c corpus) checkReadable() error {
	t, key := c.catalog.Relation(c.Index.Table), c.Index.Keys[0]
	if c.env.Names.Readable(t.OID, 0) {
		return nil
	}
	columns := append(token.Columns(key.Expr), token.Columns(c.Index.Predicate)...)
	if key.Column != 0 || len(columns) == 0 {
		columns = append(columns, key.Column)
	}
	for _, n := range columns {
		if n <= 0 {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", t.Name)
		} else if !c.env.Names.Readable(t.OID, n) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for column \"%s\" of relation \"%s\"", t.Columns[n-1].Name, t.Name)
		}
	}
	return nil
}

// leaves returns the index, and those like it on the partitions and inheritance children of its table.
func (c corpus) leaves(index *desc.Relation) (list []*desc.Relation) {
	t, key := c.catalog.Relation(index.Index.Table), index.Index.Keys[0]
	if t.Partition == nil {
		list = append(list, index)
	}
	alike := func(oid types.OID) bool {
		x := c.catalog.Relation(oid)
		return x.Index.Parent == index.OID || t.Partition == nil && key.Column != 0 && x.Index.Keys[0].Column != 0 &&
			x.Index.Keys[0].OpClass == key.OpClass && x.Index.Keys[0].Name == key.Name && x.Index.Predicate == "" && slices.Equal(x.Options, index.Options)
	}
	for _, child := range t.Children {
		indexes := c.catalog.Relation(child).Indexes
		if i := slices.IndexFunc(indexes, alike); i >= 0 {
			list = append(list, c.leaves(c.catalog.Relation(indexes[i]))...)
		}
	}
	return list
}

func (c corpus) open(rel *desc.Relation) (*ranked.Index, *structure, error) {
	index, err := table.OpenRanked(rel, c.catalog)
	if err != nil {
		return nil, nil, err
	}
	opened, err := index.Structure(&ranked.Env{Context: c.env.Context, Functions: c.env})
	x, _ := opened.(*structure)
	return index, x, err
}

// prepared is a query with the statistics of a statement's snapshot.
type prepared struct {
	*structure
	terms  bm25.Document
	stats  *bm25.Statistics
	scorer *bm25.Scorer
	parts  map[string]bool // the prefixes of the indexes that were counted
}

func (c corpus) prepare(text string) (*prepared, error) {
	_, x, err := c.open(c.Relation)
	if err = cmp.Or(c.checkReadable(), err); err != nil {
		return nil, err
	}
	p := &prepared{structure: x, terms: x.analyze(c.env.Context, types.Text, []byte(text)), parts: map[string]bool{}}
	p.stats = bm25.NewStatistics(p.terms)
	err = c.session.WithView(c.env, func(view kv.View) error {
		for _, leaf := range c.leaves(c.Relation) {
			if leaf.Index.Invalid || leaf.Since != desc.Pending && kv.Timestamp(leaf.Since) > view.Snapshot() {
				return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is invalid, or newer than the transaction's snapshot", leaf.Name)
			}
			index, part, err := c.open(leaf)
			if err != nil {
				return err
			}
			if part.configOID != x.configOID {
				return pgerr.Unsupported("a BM25 index whose partition \"%s\" has another text_config", leaf.Name)
			}
			p.parts[string(part.Prefix)] = true
			if err := part.Count(index.At(c.env.Context, view), p.stats); err != nil {
				return err
			}
		}
		return nil
	})
	p.scorer = x.Scorer(p.terms, p.stats)
	return p, err
}

// cache lets the scans and the operators of one execution share prepared queries.
type cache map[cacheKey]*prepared

type cacheKey struct {
	env       *function.Env
	execution uint64
	user      types.OID
	query     string
}

const maxCached = 16

func (cache) Close()     {}
func (cache) Shareable() {}

func prepare(env *function.Env, stored string) (*prepared, error) {
	s, err := sessionOf(env)
	if err != nil {
		return nil, err
	}
	cached := s.State("pg_textsearch", func() ext.SessionState { return cache{} }).(cache)
	key := cacheKey{env, s.Execution(env), env.Names.CurrentUserOID(), stored}
	if p := cached[key]; p != nil {
		return p, nil
	}
	key.query = strings.Clone(stored)
	q := decodeQuery(key.query)
	c, err := findCorpus(env, q.index)
	if err != nil {
		return nil, err
	}
	p, err := c.prepare(q.text)
	if err == nil && key.execution != 0 {
		if len(cached) == maxCached {
			clear(cached)
		}
		cached[key] = p
	}
	return p, err
}
