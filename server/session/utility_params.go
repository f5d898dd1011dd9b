package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/server/command/callcmd"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/command/explaincmd"
	"datapunk/server/pgwire/client"
	"datapunk/server/settings/guc"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// analyzeUtility determines the parameter types and result columns of a utility statement. The extended protocol describes the
// columns before the statement runs.
func (s *Session) analyzeUtility(p *Prepared, declared []types.OID) error {
	node := stmt.SelectInto(p.statement.Node)
	if node != p.statement.Node {
		p.statement = &parser.Statement{Node: node, Text: p.statement.Text, Start: p.statement.Start}
	}
	if q := stmt.InnerQuery(node); q != nil {
		if _, err := s.analyzeQuery(p, q, declared); err != nil {
			return err
		}
		if n := node.GetCreateTableAsStmt(); n != nil && n.Objtype == pg.ObjectType_OBJECT_MATVIEW && len(p.Params) > 0 {
			return ddlcmd.ErrBoundView()
		}
	}
	switch n := node.Node.(type) {
	case *pg.Node_ExplainStmt:
		p.Columns = []client.Column{explaincmd.Column(p.sql, n.ExplainStmt)}
	case *pg.Node_VariableShowStmt:
		p.Columns = guc.ShowColumns(n.VariableShowStmt.Name)
	case *pg.Node_CallStmt:
		return s.analyzeCall(p, n.CallStmt, declared)
	}
	s.borrowColumns(p)
	return nil
}

// borrowColumns gives FETCH and EXECUTE the columns of their cursor or prepared statement. That may be created or replaced
// after they are prepared.
func (s *Session) borrowColumns(p *Prepared) {
	if p.statement == nil {
		return
	}
	switch n := p.statement.Node.Node.(type) {
	case *pg.Node_ExecuteStmt:
		if of := s.statements[n.ExecuteStmt.Name]; of != nil {
			p.Columns = of.Columns
		}
	case *pg.Node_FetchStmt:
		if q := s.portals[n.FetchStmt.Portalname]; q != nil && !n.FetchStmt.Ismove {
			p.Columns = q.prepared.Columns
		}
	}
}

func (s *Session) analyzeCall(p *Prepared, n *pg.CallStmt, declared []types.OID) error {
	if own, arguments, err := callcmd.FindBuiltin(&s.envs.call, p.sql, n, p.scope(), p.Params); err != nil {
		return err
	} else if own != nil {
		_, err := s.analyzeQuery(p, arguments, declared)
		return err
	}
	b, err := s.inferring(p, declared)
	if err != nil {
		return err
	}
	call, err := b.CallStatement(n)
	if err != nil {
		return err
	}
	if p.Params, err = b.ParamTypes(); err != nil || call.Func.Return == types.VoidType {
		return err
	}
	for _, f := range call.Func.Results() {
		p.Columns = append(p.Columns, client.Column{Name: f.Name, Type: f.Type, Mod: -1})
	}
	return nil
}

// bind makes the parameters or variables of the enclosing function visible to the query within a utility statement.
func (s *Session) bind(node *pg.Node, around *Prepared, params []*vector.Vector) {
	if s.bound = nil; stmt.InnerQuery(node) != nil || node.GetSelectStmt() != nil || node.GetCallStmt() != nil {
		s.bound = &Portal{prepared: around, params: params}
	}
}

// takeBound returns the parameters and variables that are visible to the query within the starting utility statement: those
// from Bind, or of the enclosing function. It clears them, since nested statements have their own.
func (s *Session) takeBound() (*Prepared, []*vector.Vector) {
	q := s.bound
	if s.bound = nil; q == nil {
		return &Prepared{}, nil
	}
	return &Prepared{Params: q.prepared.Params, reading: q.prepared.reading, variables: q.prepared.variables, routine: q.prepared.routine}, q.params
}
