package pg_textsearch

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"datapunk/catalog/privilege"
	"datapunk/feature/search/pg_textsearch/bm25"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"

	"github.com/abadojack/whatlanggo"
)

func queryFor(c *function.Call, text, index string) (string, error) {
	_, err := findCorpus(c.Env, index)
	return query{index, text}.encode(), err
}

// argument returns argument i as a query. It is declared as text or as bm25query.
func argument(c *function.Call, i int, value string) query {
	if c.Func.Args[i] == types.Text {
		return query{text: value}
	}
	return decodeQuery(value)
}

// bind is called by plans. It gives a query that names no index the one that the planner has found.
func bind(c *function.Call, value string, index int64) (string, error) {
	q := argument(c, 0, value)
	q.index = cmp.Or(q.index, strconv.FormatInt(index, 10))
	return q.encode(), nil
}

// score is negative, so that the best rows come first in ascending order.
func score(c *function.Call, document []byte, value string) (float64, error) {
	p, err := prepare(c.Env, argument(c, 1, value).encode())
	if err != nil {
		return 0, err
	}
	return 0 - float64(p.scorer.Score(p.analyze(c.Env.Context, c.Func.Args[0], document))), c.Env.Interrupt()
}

func configOf(c *function.Call, index string) (int64, error) {
	found, err := findCorpus(c.Env, index)
	if err != nil {
		return 0, err
	}
	_, x, err := found.open(found.Relation)
	if err != nil {
		return 0, err
	}
	return int64(x.configOID), nil
}

// keywords ranks the lexemes of a document by TF-IDF.
func keywords(c *function.Call, document, index string, count int32) ([]byte, error) {
	found, err := findCorpus(c.Env, index)
	if err != nil {
		return nil, err
	}
	p, err := found.prepare(document)
	if err != nil {
		return nil, err
	}
	weight := func(t bm25.Term) float64 { return float64(t.Count) * p.stats.IDF(t.Lexeme) }
	slices.SortStableFunc(p.terms, func(a, b bm25.Term) int { return cmp.Compare(weight(b), weight(a)) })
	best := p.terms[:min(max(int(count), 0), len(p.terms))]
	lexemes := vector.New(types.Text, len(best))
	for i, t := range best {
		lexemes.SetString(i, t.Lexeme)
	}
	return array.FromVector(types.OIDText, lexemes, len(best)), nil
}

func spill(c *function.Call, index string) (total int32, err error) {
	found, err := findCorpus(c.Env, index)
	if err != nil {
		return 0, err
	}
	if !found.session.Superuser() && !privilege.Inherits(found.catalog, c.Env.Names.CurrentUserOID(), found.Owner) {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of index %s", found.Name)
	}
	for _, leaf := range found.leaves(found.Relation) {
		merged, err := found.session.MergePending(leaf)
		if total += int32(merged); err != nil {
			return 0, err
		}
	}
	return total, nil
}

func summarize(c *function.Call, index string) (string, error) {
	p, err := prepare(c.Env, query{index: index}.encode())
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("index: %s\ntotal_docs: %d\ntotal_len: %d\navg_doc_len: %.2f\npending_changes: %d", p.Name,
		p.stats.Documents, p.stats.Length, p.stats.AverageLength(), p.stats.Pending), nil
}

func detectLanguage(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	const sample = 4096
	text := args[0].Bytes(i)
	info := whatlanggo.Detect(string(text[:min(len(text), sample)]))
	// Confidence 0 is a tie, which the library breaks at random.
	if code := languageCode(info.Lang); code != "" && info.Confidence > 0 && info.Confidence >= vector.Of[float64](args[1])[args[1].Index(i)] {
		out.SetString(i, code)
	} else {
		out.SetNull(i)
	}
	return nil
}

// languageCode prefers ISO 639-1, which the library does not give for members of a macrolanguage.
func languageCode(l whatlanggo.Lang) string {
	switch l {
	case whatlanggo.Pes:
		return "fa"
	case whatlanggo.Ydd:
		return "yi"
	}
	return cmp.Or(l.Iso6391(), l.Iso6393())
}
