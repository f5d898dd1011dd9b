package copydata

import (
	"context"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/executor/copyio"
	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
)

// errorOptions are those that a hook takes over together with its own.
var errorOptions = []string{"on_error", "reject_limit", "log_verbosity"}

// hooked is a COPY FROM that an extension runs (ext.CopyHook).
type hooked struct {
	hook    *ext.CopyHook
	options format.Options
	reject  func(format.Rejected) error
}

// splitHooked finds the hook whose options a statement has, or nil, and returns the other options. PostgreSQL's own formats implement
// errorOptions by themselves, and the others need a hook for them.
func splitHooked(sql string, n *pg.CopyStmt) (*hooked, []*pg.Node, error) {
	named := func(names []string) func(*pg.Node) bool {
		return func(o *pg.Node) bool { return slices.Contains(names, o.GetDefElem().Defname) }
	}
	otherFormat := slices.ContainsFunc(n.Options, func(o *pg.Node) bool {
		return o.GetDefElem().Defname == "format" && !slices.Contains([]string{"text", "csv", "binary"}, parser.ConstText(o.GetDefElem().Arg))
	})
	for _, e := range ext.All() {
		if !n.IsFrom || e.Copy == nil || e.Copy.Load == nil {
			continue
		}
		taken := named(slices.Concat(e.Copy.Options, errorOptions))
		if !slices.ContainsFunc(n.Options, named(e.Copy.Options)) && !(otherFormat && slices.ContainsFunc(n.Options, taken)) {
			continue
		}
		h := &hooked{hook: e.Copy, options: format.Options{}}
		for _, o := range n.Options {
			if !taken(o) {
				continue
			}
			if err := h.take(sql, o.GetDefElem()); err != nil {
				return nil, nil, err
			}
		}
		return h, slices.DeleteFunc(slices.Clone(n.Options), taken), nil
	}
	return nil, n.Options, nil
}

func (h *hooked) take(sql string, d *pg.DefElem) error {
	if _, again := h.options[d.Defname]; again {
		return pgerr.New(pgerr.SyntaxError, "conflicting or redundant options").At(parser.Position(sql, int(d.Location)))
	}
	if h.options[d.Defname] = parser.ConstText(d.Arg); d.Arg == nil {
		h.options[d.Defname] = "true"
	}
	if slices.Contains(errorOptions, d.Defname) {
		return new(copyio.OnError).Parse(sql, d, true)
	}
	return nil
}

// Hooked reports whether Load runs the statement instead of From.
func (f *Copy) Hooked() bool { return f.hooked != nil }

// Source names the input without the secrets that a URL or a command may have.
func (f *Copy) Source() string {
	n := f.statement
	switch {
	case n.IsProgram:
		return "program"
	case n.Filename == "":
		return "stdin"
	}
	return files.Redacted(n.Filename)
}

// Load has an extension run a COPY FROM.
func (f *Copy) Load(ctx context.Context, s ext.Session, env *Env, table *desc.Relation, cols []logical.Col) (int64, error) {
	if f.statement.WhereClause != nil || f.Freeze || f.Default != nil || f.Binary && f.form == nil {
		return 0, pgerr.Unsupported("COPY with WHERE, FREEZE, DEFAULT or the binary format together with these error options")
	}
	c := &ext.Copy{Table: table, Source: f.Source(), Started: s.Host().Now(), Options: f.hooked.options}
	c.Columns = sliceutil.Map(cols, func(col logical.Col) format.Column {
		return format.Column{Name: col.Name, Type: col.Type, Mod: col.Mod}
	})
	if f.form == nil {
		c.Dialect = copyio.Dialect(f.CopyFormat)
	}
	in := &Input{}
	defer in.Close()
	c.Open = func(reject func(format.Rejected) error) (ext.CopyRows, error) {
		f.hooked.reject = func(r format.Rejected) error {
			in.skipped++
			return reject(r)
		}
		return in, in.open(ctx, f, env, table, cols)
	}
	rows, err := f.hooked.hook.Load(s, c)
	if err != nil {
		return 0, err
	}
	return rows, in.Finish()
}

// Origins implements ext.CopyRows.
func (in *Input) Origins() func(int) format.Origin { return in.rows.(format.Traced).Origins() }

// Observe returns a function that tells extensions the outcome of a COPY FROM which starts now.
func (f *Copy) Observe(s ext.Session, table *desc.Relation, in *Input) func(rows int64, err error) {
	if s.Host() == nil {
		return func(int64, error) {}
	}
	c := &ext.Copy{Table: table, Source: f.Source(), Started: s.Host().Now()}
	return func(rows int64, err error) {
		c.Read = in.given + in.rejects.Count()
		for _, e := range ext.All() {
			if e.Copy != nil && e.Copy.Done != nil {
				e.Copy.Done(s, c, rows, in.rejects.Count(), err)
			}
		}
	}
}
