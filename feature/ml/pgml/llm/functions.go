package llm

import (
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// batched returns the kernel of a function (model, text, kwargs). Rows with the same model and kwargs share requests.
func batched(e endpoint) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		groups := map[[2]string][]int{}
		for _, i := range sel {
			key := [2]string{args[0].String(args[0].Index(int(i))), args[2].String(args[2].Index(int(i)))}
			groups[key] = append(groups[key], int(i))
		}
		for _, rows := range groups {
			if err := answerRows(e, c.Env, args, rows, out); err != nil {
				return &vector.RowError{Row: int(sel[0]), Err: err}
			}
		}
		return nil
	}}
}

func answerRows(e endpoint, env *function.Env, args []*vector.Vector, rows []int, out *vector.Vector) error {
	s, err := ext.SessionOf(env)
	if err != nil {
		return err
	}
	first := ext.RowOf(env.Format, args, rows[0])
	c, err := newClient(s, e, first.Text(0), first.Text(2))
	if err != nil {
		return err
	}
	texts := sliceutil.Map(rows, func(i int) string { return args[1].String(args[1].Index(i)) })
	answers, err := c.answer(s.Context(), texts)
	for k := 0; err == nil && k < len(rows); k++ {
		err = ext.SetValue(env.Format, out, rows[k], answers[k])
	}
	return err
}

func embedArray(s ext.Session, args ext.Row) (rows []ext.Row, _ error) {
	c, err := newClient(s, embeddings, args.Text(0), args.Text(2))
	if err != nil {
		return nil, err
	}
	texts, err := extsql.Elements(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	answers, err := c.answer(s.Context(), texts)
	return sliceutil.Map(answers, func(answer any) ext.Row { return ext.Row{answer} }), err
}

func transform(ext.Session, ext.Row) (any, error) {
	return nil, pgerr.New(pgerr.FeatureNotSupported, "pgml.transform is not supported: the server runs no local language models").
		WithHint("Use pgml.complete with a server of the wrapper pgml_openai.")
}
