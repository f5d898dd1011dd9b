package ddl

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// createView binds CREATE [OR REPLACE] VIEW.
func (b *Binder) createView(n *pg.ViewStmt) (logical.Utility, error) {
	b.DefinitionOnly = true
	query, err := b.ViewDefinition(n.Query)
	if err != nil {
		return nil, err
	}
	if query.Command != logical.Select && query.Command != logical.Values {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "views must not contain data-modifying statements in WITH")
	}
	if slices.ContainsFunc(query.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "views must not contain data-modifying statements in WITH")
	}
	v := &logical.CreateView{Name: n.View.Relname, Replace: n.Replace}
	for _, o := range n.Options {
		d := o.GetDefElem()
		v.Options = append(v.Options, d.Defname+"="+optionText(d.Arg))
	}
	switch n.WithCheckOption {
	case pg.ViewCheckOption_LOCAL_CHECK_OPTION:
		v.Options = append(v.Options, "check_option=local")
	case pg.ViewCheckOption_CASCADED_CHECK_OPTION:
		v.Options = append(v.Options, "check_option=cascaded")
	}
	if err := viewOptions(v.Options, query); err != nil {
		return nil, err
	}
	aliases := bind.Names(n.Aliases)
	visible := bind.VisibleTargets(query)
	if len(aliases) > len(visible) {
		return nil, pgerr.New(pgerr.SyntaxError, "CREATE VIEW specifies more column names than columns")
	}
	columns := sliceutil.Map(visible, func(t logical.Target) string { return t.Name })
	copy(columns, aliases)
	for i, name := range columns {
		if slices.Contains(columns[i+1:], name) {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", name)
		}
	}
	for i, t := range visible {
		name := columns[i]
		if t := t.Expr.Type(); t.Kind == types.Pseudo {
			return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", name, b.FormatType(t))
		}
		if bind.CollationOf(t.Expr) == types.NoCollation {
			return nil, function.IndeterminateCollationError("view column \"" + name + "\"")
		}
		v.Columns = append(v.Columns, outputColumn(name, t.Expr))
	}
	v.Origins = origins(query)
	if v.Query, v.Needs, err = b.StoreQuery(query); err != nil {
		return nil, err
	}
	v.Temp = n.View.Relpersistence == "t" || b.inTemp(n.View)
	for _, u := range query.Uses {
		if r := b.Catalog.Relation(u.Relation); r != nil && r.Persistence == desc.Temp && !v.Temp {
			v.Temp = true
			b.Noticef(pgerr.SuccessfulCompletion, "view \"%s\" will be a temporary view", v.Name)
		}
	}
	v.Schema, err = b.creationSchema(n.View, v.Temp)
	return v, err
}

// origins returns the base columns from which the columns of a view come.
func origins(q *logical.Query) (list []desc.ColumnOrigin) {
	for _, t := range bind.VisibleTargets(q) {
		list = append(list, desc.ColumnOrigin{Relation: t.Table, Column: t.Column})
	}
	return list
}

// outputColumn returns the column definition for an output column of a query.
func outputColumn(name string, e expr.Expr) desc.Column {
	c := desc.Column{Name: name, Type: e.Type().OID, Mod: e.Mod(), Collation: e.Collation()}
	if e.Type().Collation == 0 { // a boolean records only the collation of its inputs
		c.Collation = 0
	}
	return c
}

// viewOptions checks the parameters of a view with a query.
func viewOptions(options []string, query *logical.Query) error {
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		switch name {
		case "security_barrier", "security_invoker":
			if !slices.Contains([]string{"true", "false", "on", "off", "yes", "no", "1", "0"}, strings.ToLower(value)) {
				return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for boolean option \"%s\": %s", name, value)
			}
		case "check_option":
			if value != "local" && value != "cascaded" {
				return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"check_option\": %s", value).
					WithDetail("Valid values are \"local\" and \"cascaded\".")
			}
			if why := bind.NotUpdatable(query, true); why != "" {
				return pgerr.New(pgerr.FeatureNotSupported, "WITH CHECK OPTION is supported only on automatically updatable views").WithHint("%s", why)
			}
		default:
			return pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized parameter \"%s\"", name)
		}
	}
	return nil
}

func (b *Binder) warning(code pgerr.Code, format string, args ...any) {
	b.Report("WARNING", pgerr.Newf(code, format, args...))
}
