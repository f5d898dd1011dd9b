package pg_textsearch

import (
	"context"
	"slices"

	"datapunk/feature/search/pg_textsearch/bm25"
	"datapunk/index/fulltext/analyze"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
)

// structure is an index with its text search configuration.
type structure struct {
	bm25.Index
	functions *function.Env
	configOID types.OID
	config    *analyze.Configuration
}

func open(env *ranked.Env, def *ranked.Def) (_ ranked.Structure, err error) {
	x := &structure{functions: env.Functions.(*function.Env)}
	x.Index = bm25.Index{Def: def, Env: env, Analyze: func(value []byte) bm25.Document { return x.analyze(env.Context, def.Type, value) }}
	if x.configOID, err = findConfig(x.functions, def.Options["text_config"]); err != nil {
		return nil, err
	}
	x.config, err = x.functions.Search.Configuration(x.configOID)
	return x, err
}

func (x *structure) Configuration() types.OID { return x.configOID }

// findConfig ignores search_path, since all sessions must analyze alike.
func findConfig(env *function.Env, name string) (types.OID, error) {
	if name == "" {
		return 0, pgerr.New(pgerr.InvalidParameterValue, "text_config parameter is required for bm25 indexes").
			WithHint("Add WITH (text_config = 'english'), for example.")
	}
	qualifiers := []string{"pg_catalog.", "public."}
	if isQualified(name) {
		qualifiers = []string{""}
	}
	for _, qualifier := range qualifiers {
		if oid, err := env.Format.Names.RegIn("regconfig", qualifier+name); !pgerr.Is(err, pgerr.UndefinedObject) {
			return oid, err
		}
	}
	return 0, pgerr.Newf(pgerr.UndefinedObject, "text search configuration \"%s\" does not exist", name)
}

func isQualified(name string) bool {
	quoted := false
	return slices.ContainsFunc([]byte(name), func(c byte) bool {
		quoted = quoted != (c == '"')
		return c == '.' && !quoted
	})
}

// maxLexeme is tsvector's limit. Longer words are left out.
const maxLexeme = 2046

// analyze returns the terms of a text or of an array of texts. They are incomplete if ctx has ended.
func (x *structure) analyze(ctx context.Context, t *types.Type, value []byte) bm25.Document {
	lexemes := make([]string, 0, min(len(value)/6, 1024))
	add := func(text string) {
		for w := range (analyze.Analyzer{Config: x.config}).Words(text, 0, maxLexeme, func() {}) {
			if w.Position%4096 == 0 && ctx.Err() != nil {
				return
			}
			if w.Word != "" {
				lexemes = append(lexemes, w.Word)
			}
		}
	}
	if t = t.BaseType(); !t.IsArray() {
		add(string(value))
	} else if a, err := array.Decode(value, t.Elem); err == nil {
		for i := range a.N {
			if !a.Elems.Null(i) {
				add(a.Elems.String(i))
			}
		}
	}
	return bm25.NewDocument(lexemes)
}

func (x *structure) Search(q *ranked.Query) (ranked.Cursor, error) {
	if q.Null {
		return x.Top(q, &bm25.Scorer{})
	}
	p, err := prepare(x.functions, string(q.Value))
	if err != nil {
		return nil, err
	}
	if !p.parts[string(x.Prefix)] {
		return nil, pgerr.Unsupported("ordering by a bm25query whose index is known only at run time, and is not \"%s\",", x.Name)
	}
	return x.Top(q, p.scorer)
}

func (x *structure) Update(store ranked.Store) (ranked.Updater, error) {
	u, err := x.NewUpdater(store)
	return &reporter{Updater: u, to: x.functions.Format}, err
}

// reporter sends pg_textsearch's notices at the end of a build.
type reporter struct {
	*bm25.Updater
	to     *format.Context
	merges bool
}

func (r *reporter) Delete(rowKey []byte) error {
	r.merges = true
	return r.Updater.Delete(rowKey)
}

func (r *reporter) Finish() error {
	if err := r.Updater.Finish(); err != nil || r.merges || r.to.Notice == nil {
		return err
	}
	notice := func(message string, args ...any) {
		e := pgerr.Newf(pgerr.SuccessfulCompletion, message, args...)
		e.Severity = "NOTICE"
		r.to.Notice(e)
	}
	notice("BM25 index build started for relation %s", r.Name)
	notice("Using text search configuration: %s", r.Options["text_config"])
	notice("Using index options: k1=%.2f, b=%.2f", r.Options.Real("k1"), r.Options.Real("b"))
	notice("BM25 index build completed: %d documents, avg_length=%.2f", r.Documents, r.AverageLength())
	return nil
}
