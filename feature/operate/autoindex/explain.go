package autoindex

import (
	"math"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var explainFunction = ext.BuiltinFunction{OID: 15776, Name: "explain_statement", Grantee: ext.Public, Impl: ext.SetFunction(explainStatement),
	Comment: "Plans a statement of `datapunk.top_statements` as its role, without values and without calling users' functions. Returns a row for the plan, and one for each index that would help.",
	Parameters: []ext.Parameter{
		{Name: "role_name", Type: types.Text, Required: true, Comment: "The current role, or any for pg_read_all_stats."},
		{Name: "query", Type: types.Text, Required: true, Comment: "The recorded text."}},
	Columns: []ext.Column{
		{Name: "plan", Type: types.BuiltinNamed("json"), Comment: "As from `EXPLAIN (FORMAT JSON)`; null for an index."},
		ddlColumn,
		{Name: "benefit_ms", Type: types.Float8, Comment: "The estimated time that it would have saved this statement in the last week."},
		{Name: "size_bytes", Type: types.Int8, Comment: "Its estimated size."}}}

// explained is a recorded statement with its plan, or the reason why it has none.
type explained struct {
	text, plan string
	err        error
}

func explainStatement(s ext.Session, args ext.Row) ([]ext.Row, error) {
	c, err := s.Catalog()
	if err != nil || s.Host() == nil {
		return nil, err
	}
	unknown := pgerr.New(pgerr.UndefinedObject, "this node has not recorded that statement for that role and this database")
	role, _ := c.Find(desc.Lookup{Class: desc.ClassRole, Name: args.Text(0)}).(*desc.Role)
	monitors := privilege.Inherits(c, s.User().OID, system.ReadAllStats)
	switch {
	case role == nil || args.Text(1) == "":
		return nil, unknown
	case role.OID != s.User().OID && !monitors:
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must have privileges of pg_read_all_stats to explain another role's statement")
	}
	n, err := nodeOf(s.Host())
	if err != nil {
		return nil, err
	}
	statement := &explained{text: args.Text(1), err: unknown}
	chosen, err := n.recommend(s.Context(), request{database: s.Database(), role: role.OID, budget: math.MaxInt64, only: statement})
	if err != nil {
		return nil, err
	} else if statement.err != nil {
		e := *pgerr.Of(statement.err)
		e.Position = 0 // it is in another text than the caller's
		return nil, &e
	}
	rows := []ext.Row{{statement.plan, nil, nil, nil}}
	for _, x := range chosen {
		if table := c.Relation(x.table.OID); table != nil && (monitors || privilege.ReadsAll(c, role.OID, table)) {
			rows = append(rows, ext.Row{nil, x.ddl(ext.QualifiedName(c, table)), rounded(x.benefit), x.bytes})
		}
	}
	return rows, nil
}
