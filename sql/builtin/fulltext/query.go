package fulltext

import (
	"slices"

	"datapunk/index/fulltext/analyze"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

func queries(t function.Table) {
	decode := textsearch.DecodeQuery
	join := func(op textsearch.Op) function.Impl {
		return function.Map2E(func(a, b string) ([]byte, error) { return joined(op, 1, decode(a), decode(b)) })
	}
	t["tsquery_and"], t["tsquery_or"], t["tsquery_phrase"] = join(textsearch.And), join(textsearch.Or), join(textsearch.Phrase)
	t["tsquery_phrase_distance"] = function.Map3E(func(a, b string, distance int32) ([]byte, error) {
		if distance < 0 || distance > textsearch.MaxPosition+1 {
			return nil, textsearch.BadDistance()
		}
		return joined(textsearch.Phrase, int(distance), decode(a), decode(b))
	})
	t["tsquery_not"] = function.Map1E(func(a string) ([]byte, error) {
		q := decode(a)
		if q != nil {
			q = textsearch.NewNode(textsearch.Not, 0, nil, q)
		}
		return q.Encode(), q.Check()
	})
	t["tsquery_numnode"] = function.Map1(func(a string) int32 { return int32(decode(a).Size()) })
	t["tsquerytree"] = function.Map1(func(a string) string {
		q := decode(a)
		if q = q.Indexable(); q == nil && decode(a) != nil {
			return "T"
		}
		return string(q.AppendText(nil))
	})
	contains := func(a, b string) bool {
		have := map[string]bool{}
		for _, word := range decode(a).Words() {
			have[word] = true
		}
		for _, word := range decode(b).Words() {
			if !have[word] {
				return false
			}
		}
		return true
	}
	t["tsq_mcontains"] = function.Map2(contains)
	t["tsq_mcontained"] = function.Map2(func(a, b string) bool { return contains(b, a) })
	t["tsquery_rewrite"] = function.Map3E(func(q, target, by string) ([]byte, error) {
		out := decode(q).Rewrite(decode(target), decode(by))
		return out.Encode(), out.Check()
	})
	t["tsquery_rewrite_query"] = function.Map2C(rewriteBy)
}

func joined(op textsearch.Op, distance int, a, b textsearch.Query) ([]byte, error) {
	switch {
	case a == nil:
		return b.Encode(), nil
	case b == nil:
		return a.Encode(), nil
	}
	if op != textsearch.Phrase {
		distance = 0
	}
	q := textsearch.NewNode(op, distance, a, b)
	return q.Encode(), q.Check()
}

// rewriteBy implements ts_rewrite with a SELECT of targets and substitutes.
func rewriteBy(c *function.Call, text, sql string) ([]byte, error) {
	q := textsearch.DecodeQuery(text)
	if q == nil {
		return q.Encode(), nil
	}
	q = q.Sorted()
	err := c.Env.Runner.Select(safesql.Unchecked(sql).String(), func(columns []types.Field) error {
		if len(columns) != 2 || columns[0].Type != types.Tsquery || columns[1].Type != types.Tsquery {
			return invalid("ts_rewrite query must return two tsquery columns")
		}
		return nil
	}, func(row []*vector.Vector, i int) error {
		if !row[0].Null(i) && !row[1].Null(i) {
			q = q.Rewrite(textsearch.DecodeQuery(row[0].String(i)), textsearch.DecodeQuery(row[1].String(i))).Sorted()
		}
		return nil
	})
	if err == nil {
		err = q.Check()
	}
	return q.Encode(), err
}

// texts adds the functions that convert texts to documents and queries, under a given or the default configuration.
func texts(t function.Table) {
	both := func(name, byID string, f func(c *function.Call, config types.OID, args []*vector.Vector, i int, out *vector.Vector) error) {
		t[name] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return f(c, 0, args, i, out)
		})
		t[byID] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return f(c, types.OID(loop.At[int64](args[0], i)), args[1:], i, out)
		})
	}
	t["get_current_ts_config"] = function.Map0C(func(c *function.Call) (int64, error) {
		oid, err := c.Env.Search.Current()
		return int64(oid), err
	})
	both("to_tsvector", "to_tsvector_byid", func(c *function.Call, config types.OID, args []*vector.Vector, i int, out *vector.Vector) error {
		d, err := document(c, config, args[0].String(i))
		return put(d, err, i, out)
	})
	for _, kind := range []string{"json", "jsonb"} {
		of := documentTexts(kind == "jsonb")
		both(kind+"_string_to_tsvector", kind+"_string_to_tsvector_byid", func(c *function.Call, config types.OID, args []*vector.Vector, i int, out *vector.Vector) error {
			list, err := of(args[0], i, stringParts)
			if err != nil {
				return err
			}
			d, err := document(c, config, list...)
			return put(d, err, i, out)
		})
		both(kind+"_to_tsvector", kind+"_to_tsvector_byid", func(c *function.Call, config types.OID, args []*vector.Vector, i int, out *vector.Vector) error {
			which, err := chosen(args[1].Bytes(i))
			if err != nil {
				return err
			}
			list, err := of(args[0], i, which)
			if err != nil {
				return err
			}
			d, err := document(c, config, list...)
			return put(d, err, i, out)
		})
	}
	for name, parse := range map[string]func(c *function.Call, config types.OID, text string) (textsearch.Query, error){
		"to_tsquery":           queryBy(textsearch.ParseQueryBy),
		"websearch_to_tsquery": queryBy(textsearch.Web),
		"plainto_tsquery": func(c *function.Call, config types.OID, text string) (textsearch.Query, error) {
			return plain(c, config, text, textsearch.And)
		},
		"phraseto_tsquery": func(c *function.Call, config types.OID, text string) (textsearch.Query, error) {
			return plain(c, config, text, textsearch.Phrase)
		},
	} {
		both(name, name+"_byid", func(c *function.Call, config types.OID, args []*vector.Vector, i int, out *vector.Vector) error {
			q, err := parse(c, config, args[0].String(i))
			if err != nil {
				return err
			}
			out.SetBytes(i, q.Encode())
			return nil
		})
	}
}

// document builds one document from several texts. No phrase matches across their boundaries.
func document(c *function.Call, config types.OID, texts ...string) (textsearch.Document, error) {
	return Document(c.Env, config, revised(c), 1, texts)
}

// Document builds one document from several texts, with gap positions between them. Configuration 0 is the session's default,
// and revised is as in analyze.Analyzer.
func Document(env *function.Env, config types.OID, revised bool, gap int, texts []string) (textsearch.Document, error) {
	analyzer, err := configuration(env, config, revised)
	if err != nil {
		return nil, err
	}
	found := make([]textsearch.Occurrence, 0, 16)
	after := 0
	for _, text := range texts {
		before := len(found)
		found = slices.Grow(found, min(len(text)/6, 1024)) // about one for each word
		after, err = words(env, analyzer, text, after, func(w analyze.Word) {
			found = append(found, textsearch.Occurrence{Word: w.Word, Place: textsearch.NewPlace(w.Position, 0), Placed: true})
		})
		if err != nil {
			return nil, err
		}
		if len(found) > before {
			after += gap
		}
	}
	return textsearch.Collect(found, mostPlaces), nil
}

// mostPlaces limits the positions that a text yields for one lexeme.
const mostPlaces = 255

type parser func(text string, lexemes textsearch.Lexemes) (textsearch.Query, *pgerr.Error, error)

func queryBy(parse parser) func(*function.Call, types.OID, string) (textsearch.Query, error) {
	return func(c *function.Call, config types.OID, text string) (textsearch.Query, error) {
		lexemes, err := lexemes(c, config, textsearch.Phrase)
		if err != nil {
			return nil, err
		}
		q, notice, err := parse(text, lexemes)
		c.Env.Format.SendNotice(notice)
		return q, err
	}
}

func plain(c *function.Call, config types.OID, text string, op textsearch.Op) (textsearch.Query, error) {
	lexemes, err := lexemes(c, config, op)
	if err != nil {
		return nil, err
	}
	q, notice, err := textsearch.Plain(text, lexemes)
	c.Env.Format.SendNotice(notice)
	return q, err
}

// lexemes returns the function that converts a word to a subquery. If the configuration splits the word, op joins the parts,
// and stop words keep their positions.
func lexemes(c *function.Call, config types.OID, op textsearch.Op) (textsearch.Lexemes, error) {
	analyzer, err := configuration(c.Env, config, revised(c))
	if err != nil {
		return nil, err
	}
	distance := 0
	if op == textsearch.Phrase {
		distance = 1
	}
	join := func(op textsearch.Op, distance int, a, b *textsearch.Node) *textsearch.Node {
		if a == nil {
			return b
		}
		return textsearch.NewNode(op, distance, a, b)
	}
	var memory budget.Growth
	return func(word string, weights uint8, prefix bool) (*textsearch.Node, error) {
		if err := memory.Add(bytesPerWord); err != nil {
			return nil, err
		}
		// A position has variants, one of which must match with all its lexemes.
		var all, place, variant *textsearch.Node
		var last analyze.Word
		_, err := words(c.Env, analyzer, word, 0, func(w analyze.Word) {
			switch {
			case w.Position != last.Position:
				if place = join(textsearch.Or, 0, place, variant); place != nil {
					all = join(op, distance, all, place)
				}
				for at := last.Position; at > 0 && at+1 < w.Position; at++ {
					all = join(op, distance, all, &textsearch.Node{Op: textsearch.Stop})
				}
				place, variant = nil, nil
			case w.Variant != last.Variant:
				place, variant = join(textsearch.Or, 0, place, variant), nil
			}
			last = w
			variant = join(textsearch.And, 0, variant, &textsearch.Node{Word: w.Word, Weights: weights, Prefix: prefix || w.Prefix})
		})
		if err != nil {
			return nil, err
		}
		if variant == nil {
			return &textsearch.Node{Op: textsearch.Stop}, nil
		}
		return join(op, distance, all, join(textsearch.Or, 0, place, variant)), nil
	}, nil
}
