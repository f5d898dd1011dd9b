package session

import (
	"context"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/member"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// ownProcedures do what PostgreSQL does not, as CALL datapunk.NAME(…). Like ownViews they are in no catalog, and
// no ordinary role can shadow them. They are for superusers.
var ownProcedures map[string]*ownProcedure

func init() {
	moment, text := parameter{"as_of", "timestamptz"}, func(name string) parameter { return parameter{name, "text"} }
	ownProcedures = map[string]*ownProcedure{
		"backup":            {[]parameter{text("target"), {"keep", "interval"}}, 0, (*Session).backup},
		"restore_table":     {[]parameter{text("name"), moment, text("new_name"), text("source")}, 1, (*Session).restoreTable},
		"restore_database":  {[]parameter{text("name"), moment, text("new_name"), text("source")}, 1, (*Session).restoreDatabase},
		"undrop":            {[]parameter{text("name"), text("new_name")}, 1, (*Session).undrop},
		"activate":          {nil, 0, (*Session).activate},
		"take_over_archive": {[]parameter{text("target")}, 0, (*Session).takeOverArchive},
		"check":             {nil, 0, (*Session).checkOnline},
		"repair_index":      {[]parameter{text("name")}, 0, (*Session).repairIndex},
		"token":             {[]parameter{{"valid", "interval"}}, 0, (*Session).token},
		"remove_node":       {[]parameter{text("node")}, 1, onNode((*member.Member).Remove)},
		"drain":             {[]parameter{text("node")}, 1, onNode((*member.Member).Drain)},
		"undrain":           {[]parameter{text("node")}, 1, onNode((*member.Member).Undrain)},
	}
}

type parameter struct{ name, typ string }

func (p parameter) String() string { return p.name + " " + p.typ }

type ownProcedure struct {
	parameters []parameter
	required   int // the first so many may not be null
	run        func(*Session, context.Context, given) error
}

// given are the arguments of such a call. One that was left out is null.
type given []*vector.Vector

func (g given) text(i int) string {
	if g[i].Null(0) {
		return ""
	}
	return string(g[i].Bytes(0))
}

// micros is a timestamptz or an interval, 0 for null.
func (g given) micros(i int) int64 {
	switch v := g[i]; {
	case v.Null(0):
		return 0
	case v.Type.Name == "interval":
		x := vector.Of[datetime.Interval](v)[v.Index(0)]
		const day, most = 86400e6, 100 * 366 * 86400e6
		return int64(min(float64(x.Micros)+(float64(x.Days)+30*float64(x.Months))*day, most))
	default:
		return vector.Of[int64](v)[v.Index(0)]
	}
}

// ownCall finds the procedure that a CALL means, if it is one of them, and makes the query that gives its arguments.
func (s *Session) ownCall(n *pg.CallStmt) (p *ownProcedure, arguments *pg.Node, err error) {
	name := n.Funccall.Funcname
	if len(name) != 2 || parser.ConstText(name[0]) != "datapunk" || ownProcedures[parser.ConstText(name[1])] == nil {
		return nil, nil, nil
	}
	word := parser.ConstText(name[1])
	if replaced, err := s.replacedByTrusted(word); replaced || err != nil {
		return nil, nil, err
	}
	p = ownProcedures[word]
	values := make([]*pg.Node, len(p.parameters))
	for place, value := range n.Funccall.Args {
		if named := value.GetNamedArgExpr(); named != nil {
			place, value = slices.IndexFunc(p.parameters, func(x parameter) bool { return x.name == named.Name }), named.Arg
		}
		if place < 0 || place >= len(values) || values[place] != nil {
			return nil, nil, pgerr.Newf(pgerr.UndefinedFunction, "procedure datapunk.%s does not take these arguments", word).WithHint("Its parameters are %q.", p.parameters)
		}
		if literal := intervalLiteral(value); literal != nil && p.parameters[place].name == "keep" {
			if err := backup.CheckRetention(literal.Sval); err != nil {
				return nil, nil, err
			}
		}
		values[place] = value
	}
	query := &pg.SelectStmt{Op: pg.SetOperation_SETOP_NONE, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT}
	for i, value := range values {
		if value == nil {
			value = &pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{Isnull: true}}}
		}
		typ := &pg.TypeName{Names: []*pg.Node{pg.MakeStrNode("pg_catalog"), pg.MakeStrNode(p.parameters[i].typ)}, Typemod: -1}
		query.TargetList = append(query.TargetList, pg.MakeResTargetNodeWithVal(&pg.Node{Node: &pg.Node_TypeCast{TypeCast: &pg.TypeCast{Arg: value, TypeName: typ}}}, 0))
	}
	return p, &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: query}}, nil
}

// intervalLiteral returns the string of '7' or interval '7'. It returns nil for other expressions, including interval '7' day.
func intervalLiteral(value *pg.Node) *pg.String {
	if cast := value.GetTypeCast(); cast != nil && len(cast.TypeName.Typmods) == 0 {
		return intervalLiteral(cast.Arg)
	}
	return value.GetAConst().GetSval()
}

// replacedByTrusted reports whether the database has routines of its own under the name of a built-in one, all of which may take
// its place for the current role (bind.MayShadow).
func (s *Session) replacedByTrusted(name string) (bool, error) {
	snapshot, err := s.snapshot()
	if err != nil {
		return false, err
	}
	schema := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: "datapunk"})
	if schema == nil {
		return false, nil
	}
	list := s.functions(snapshot).NamedIn(schema.ID().OID, name)
	return len(list) > 0 && !slices.ContainsFunc(list, func(f *function.Func) bool { return !bind.MayShadow(snapshot, f.Owner, s.user.OID) }), nil
}

// callOwn runs one.
func (s *Session) callOwn(ctx context.Context, sql string, p *ownProcedure, arguments *pg.Node, around *Prepared, params []*vector.Vector) error {
	if !s.superuser() {
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to back up, to restore or to manage the cluster")
	}
	if s.calls.Inside() {
		return pgerr.New(pgerr.ActiveSqlTransaction, "a procedure of schema datapunk cannot be executed from a function")
	}
	x, err := s.prepareWith(ctx, &Prepared{sql: sql, Params: around.Params}, arguments, params, func(*bind.Binder) {})
	if err != nil {
		return err
	}
	var values given
	_, err = x.fetch(1, func(b *vector.Batch) error {
		for _, column := range b.Cols[:len(p.parameters)] {
			v := vector.New(column.Type, 1)
			v.Set(0, column, b.Row(0))
			values = append(values, v)
		}
		return nil
	})
	if x.close(); err != nil {
		return err
	}
	for i, wanted := range p.parameters {
		if values == nil || i < p.required && values[i].Null(0) {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "%s must not be null", wanted.name)
		}
	}
	return p.run(s, ctx, values)
}
