// Package fulltext implements the text search functions and operators (PostgreSQL manual, 9.13).
//
// A text search configuration, obtained through function.Search, turns a text into lexemes.
package fulltext

import (
	"regexp"

	"datapunk/index/fulltext/analyze"
	"datapunk/internal/budget"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	documents(t)
	queries(t)
	matches(t)
	texts(t)
	headlines(t)
	parsers(t)
	for name := range t {
		if usesDictionaries.MatchString(name) {
			t.Mark(name, compat.NewDictionaries)
		}
	}
	return t
}

var usesDictionaries = regexp.MustCompile(`to_ts(vector|query)(_byid)?$|^ts_(headline|lexize|debug|match_t)`)

// revised reports whether a call uses the dictionaries of PostgreSQL 18.
func revised(c *function.Call) bool { return c.Func.Has(compat.NewDictionaries) }

// query is the state of a call with a query that seldom changes.
type query struct {
	stored  string
	decoded textsearch.Query
	words   textsearch.Document // buffer for the current document
}

// asked returns the query in row i of v.
func asked(c *function.Call, v *vector.Vector, i int) *query {
	q, ok := c.State.(*query)
	if !ok {
		q = &query{}
		c.State = q
	}
	if stored := v.String(i); stored != q.stored || q.stored == "" {
		q.stored = string(append([]byte(nil), stored...))
		q.decoded = textsearch.DecodeQuery(q.stored)
	}
	return q
}

func (q *query) read(v *vector.Vector, i int) textsearch.Document {
	q.words = q.words[:0].Read(v.String(i))
	return q.words
}

func matches(t function.Table) {
	match := func(document, wanted int) function.Impl {
		return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
			r := vector.Of[bool](out)
			for _, i := range sel {
				q := asked(c, args[wanted], int(i))
				r[i] = q.read(args[document], int(i)).Matches(q.decoded)
			}
			return nil
		}}
	}
	t["ts_match_vq"], t["ts_match_qv"] = match(0, 1), match(1, 0)
	t["ts_match_tq"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		d, err := document(c, 0, args[0].String(i))
		loop.Put(out, i, d.Matches(asked(c, args[1], i).decoded))
		return err
	})
	t["ts_match_tt"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		d, err := document(c, 0, args[0].String(i))
		if err != nil {
			return err
		}
		q, err := plain(c, 0, args[1].String(i), textsearch.And)
		loop.Put(out, i, d.Matches(q))
		return err
	})
	for _, rank := range []struct {
		name string
		of   func(textsearch.Document, textsearch.Query, textsearch.Weights, int32) float32
	}{{"ts_rank", textsearch.Document.Rank}, {"ts_rankcd", textsearch.Document.RankCover}} {
		for suffix, weighted := range map[string]int{"_tt": 0, "_ttf": 0, "_wtt": 1, "_wttf": 1} {
			t[rank.name+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
				w, method := textsearch.DefaultWeights, int32(0)
				if weighted > 0 {
					var err error
					if w, err = weights(args[0], i); err != nil {
						return err
					}
				}
				if len(args) > weighted+2 {
					method = loop.At[int32](args[weighted+2], i)
				}
				q := asked(c, args[weighted+1], i)
				loop.Put(out, i, rank.of(q.read(args[weighted], i), q.decoded, w, method))
				return nil
			})
		}
	}
}

// configuration returns the text search configuration with an OID, or the session's default for 0.
func configuration(env *function.Env, oid types.OID, revised bool) (a analyze.Analyzer, err error) {
	if oid == 0 {
		if oid, err = env.Search.Current(); err != nil {
			return a, err
		}
	}
	config, err := env.Search.Configuration(oid)
	return analyze.Analyzer{Config: config, Revised: revised}, err
}

// tooLong sends the notice that a word is ignored.
func tooLong(env *function.Env) {
	e := pgerr.New(pgerr.ProgramLimitExceeded, "word is too long to be indexed").
		WithDetail("Words longer than %d characters are ignored.", textsearch.MaxWord+1)
	e.Severity = "NOTICE"
	env.Format.SendNotice(e)
}

// bytesPerWord estimates the memory of a word in a document or a query.
const bytesPerWord = 128

// words passes the lexemes of a text to found, with positions that continue after a given one, and returns the last position. A
// stop word takes a position but has no lexeme.
func words(env *function.Env, config analyze.Analyzer, text string, after int, found func(analyze.Word)) (int, error) {
	var memory budget.Growth
	for w := range config.Words(text, after, textsearch.MaxWord, func() { tooLong(env) }) {
		if err := memory.Add(bytesPerWord); err != nil {
			return 0, err
		}
		after = w.Position
		if w.Word != "" {
			found(w)
		}
	}
	return after, nil
}
