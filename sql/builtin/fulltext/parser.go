package fulltext

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// known refuses a parser that there is not. Whatever their names, all do the same.
func known(c *function.Call, v *vector.Vector) error {
	if v.Phys() != types.Int64 {
		_, _, _, err := c.Env.Objects.Address("text search parser", strings.Split(v.String(0), "."), nil)
		return err
	}
	oid := loop.At[int64](v, 0)
	if _, ok, err := c.Env.Objects.Identify(desc.ClassTSParser, types.OID(oid), 0); !ok || err != nil {
		return cmp.Or(err, error(pgerr.Newf(pgerr.InternalError, "cache lookup failed for text search parser %d", oid)))
	}
	return nil
}

// parsers adds the functions that show how a text is tokenized.
func parsers(t function.Table) {
	kinds := function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		if err := known(c, args[0]); err != nil {
			return nil, err
		}
		return loop.List([]*types.Type{types.Int4, types.Text, types.Text}, len(analyze.Kinds), func(cols []*vector.Vector, at, k int) {
			loop.Put(cols[0], at, int32(k+1))
			cols[1].SetString(at, analyze.Kinds[k][0])
			cols[2].SetString(at, analyze.Kinds[k][1])
		}), nil
	}}
	parse := function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		if err := known(c, args[0]); err != nil {
			return nil, err
		}
		list := tokens(c, string(args[1].Bytes(0)))
		return loop.List([]*types.Type{types.Int4, types.Text}, len(list), func(cols []*vector.Vector, at, k int) {
			loop.Put(cols[0], at, int32(list[k].Kind))
			cols[1].SetString(at, list[k].Text)
		}), nil
	}}
	t["ts_token_type_byid"], t["ts_token_type_byname"] = kinds, kinds
	t["ts_parse_byid"], t["ts_parse_byname"] = parse, parse
	t["ts_lexize"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		d, err := c.Env.Search.Dictionary(types.OID(loop.At[int64](args[0], i)))
		if err != nil {
			return err
		}
		put := lexemeArray(d.Version(revised(c)).Lexemes(args[1].String(i), nil))
		if put == nil {
			out.SetNull(i)
			return nil
		}
		out.SetBytes(i, put)
		return nil
	})
	t["ts_stat1"], t["ts_stat2"] = function.Impl{Set: stat}, function.Impl{Set: stat}
	t["ts_debug(text)"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) { return debug(c, 0, args[0]) }}
	t["ts_debug(regconfig,text)"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		return debug(c, types.OID(loop.At[int64](args[0], 0)), args[1])
	}}
}

func tokens(c *function.Call, text string) (list []analyze.Token) {
	t := analyze.NewTokenizer(text, c.Env.Ctype.Ctype)
	for token, ok := t.Next(); ok; token, ok = t.Next() {
		list = append(list, token)
	}
	return list
}

// lexemeArray returns a dictionary's result as an array: empty for a stop word, and nil for an unknown word.
func lexemeArray(lexemes []analyze.Lexeme, known bool) []byte {
	if !known {
		return nil
	}
	list := sliceutil.Map(lexemes, func(l analyze.Lexeme) string { return l.Word })
	return array.OfTexts(list)
}

// debug implements ts_debug: each token with the dictionaries that are consulted, and the one that recognizes it.
func debug(c *function.Call, config types.OID, text *vector.Vector) (function.Rows, error) {
	analyzer, err := configuration(c.Env, config, revised(c))
	if err != nil {
		return nil, err
	}
	list := tokens(c, string(text.Bytes(0)))
	columns := []*types.Type{types.Text, types.Text, types.Text, types.Builtin(types.Regdictionary.Array), types.Regdictionary, types.TextArray}
	return loop.List(columns, len(list), func(cols []*vector.Vector, at, k int) {
		token := list[k]
		cols[0].SetString(at, analyze.Kinds[token.Kind-1][0])
		cols[1].SetString(at, analyze.Kinds[token.Kind-1][1])
		cols[2].SetString(at, token.Text)
		dictionaries := analyzer.Config.Dictionaries[token.Kind]
		ids := vector.New(types.Regdictionary, len(dictionaries))
		cols[4].SetNull(at)
		cols[5].SetNull(at)
		for i, d := range dictionaries {
			loop.Put(ids, i, int64(d.ID))
			if i == 0 { // shown if none knows the word
				cols[4].Nulls.Clear(at)
				loop.Put(cols[4], at, int64(d.ID))
			}
			if cols[5].Null(at) {
				if found := lexemeArray(d.Version(revised(c)).Lexemes(token.Text, nil)); found != nil {
					loop.Put(cols[4], at, int64(d.ID))
					cols[5].Nulls.Clear(at)
					cols[5].SetBytes(at, found)
				}
			}
		}
		cols[3].SetBytes(at, array.FromVector(types.OIDRegdictionary, ids, len(dictionaries)))
	}), nil
}
