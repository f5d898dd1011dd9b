package ddl

import (
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	"datapunk/sql/parser"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// optionText returns the value of an option as text.
func optionText(n *pg.Node) string {
	stack.Poll()
	if n == nil {
		return "true"
	}
	if i := n.GetInteger(); i != nil {
		return strconv.Itoa(int(i.Ival))
	}
	if f := n.GetFloat(); f != nil {
		return parser.DecimalText(f)
	}
	if s := n.GetString_(); s != nil {
		return s.Sval
	}
	if t := n.GetTypeName(); t != nil {
		return strings.Join(bind.Names(t.Names), ".")
	}
	return "true"
}

// optionNames returns the qualified name that an option gives.
func optionNames(n *pg.Node) []string {
	switch {
	case n.GetTypeName() != nil:
		return bind.Names(n.GetTypeName().Names)
	case n.GetList() != nil:
		return bind.Names(n.GetList().Items)
	}
	return []string{optionText(n)}
}

// optionKinds has the options of CREATE AGGREGATE, OPERATOR, TYPE and TEXT SEARCH whose value must be a name, with the kind of
// name.
var optionKinds = func() map[string]string {
	kinds := map[string]string{}
	for _, option := range strings.Fields("leftarg rightarg stype mstype subtype") {
		kinds[option] = "a type name"
	}
	for _, option := range strings.Fields("function procedure commutator negator restrict join sfunc finalfunc combinefunc serialfunc deserialfunc " +
		"msfunc minvfunc mfinalfunc sortop subtype_opclass collation canonical subtype_diff multirange_type_name " +
		"parser copy start gettoken end headline lextypes init lexize receive send typmod_in typmod_out analyze subscript") {
		kinds[option] = "a name"
	}
	return kinds
}()

// checkNames rejects an option whose value must be a name, but is not.
func checkNames(options []*pg.Node) error {
	for _, o := range options {
		d := o.GetDefElem()
		kind := optionKinds[d.Defname]
		switch {
		case kind == "", d.Arg.GetTypeName() != nil, d.Arg.GetString_() != nil, d.Arg.GetList() != nil && kind == "a name":
		case d.Arg == nil:
			return pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)
		default:
			return pgerr.Newf(pgerr.SyntaxError, "argument of %s must be %s", d.Defname, kind)
		}
	}
	return nil
}
