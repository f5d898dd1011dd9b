package connection

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/sql/parser"
)

// This file recognizes the statements by which clients and monitors ask whether a node is a standby. A follower answers
// these itself instead of proxying the session to the leader.

// probeKind classifies the text of a query message.
type probeKind int

const (
	// probeOrdinary text runs on the leader.
	probeOrdinary probeKind = iota
	// probeSetup is BEGIN or SET, as drivers send before the first query. It can be repeated on a standby.
	probeSetup
	// probeReading text asks about recovery, and may read data too.
	probeReading
	// probePure text asks only about recovery, which a follower can answer however far behind it is.
	probePure
)

var recoveryFunctions = []string{"pg_is_in_recovery", "pg_promote", "pg_last_wal_receive_lsn", "pg_last_wal_replay_lsn",
	"pg_last_xact_replay_timestamp"}

// classifyProbe returns the kind of a text of one or more statements.
func classifyProbe(sql string) probeKind {
	lower := strings.ToLower(strings.TrimSpace(sql))
	if !slices.ContainsFunc(recoveryFunctions, func(name string) bool { return strings.Contains(lower, name) }) &&
		!slices.ContainsFunc([]string{"begin", "start", "set"}, func(word string) bool { return strings.HasPrefix(lower, word) }) {
		return probeOrdinary // without the cost of parsing
	}
	statements, err := parser.Parse(sql)
	if err != nil {
		return probeOrdinary
	}
	var f features
	setup := 0
	for _, s := range statements {
		switch n := s.Node; {
		case isSetup(n, strings.ToLower(s.Text)):
			setup++
		case n.GetSelectStmt() != nil:
			parser.Walk(n, f.collect)
		case n.GetVariableShowStmt() != nil, n.GetTransactionStmt().GetKind() == pg.TransactionStmtKind_TRANS_STMT_COMMIT:
		default:
			return probeOrdinary
		}
	}
	switch {
	case setup == len(statements):
		return probeSetup
	case !f.asks || f.needsLeader:
		return probeOrdinary
	case f.reads || len(statements) > 1:
		return probeReading
	}
	return probePure
}

func isSetup(n *pg.Node, text string) bool {
	if slices.ContainsFunc([]string{"write", "read_only", "serializable", "snapshot"}, func(s string) bool { return strings.Contains(text, s) }) {
		return false // transaction modes that a standby may refuse
	}
	kind := n.GetTransactionStmt().GetKind()
	return n.GetVariableSetStmt() != nil || kind == pg.TransactionStmtKind_TRANS_STMT_BEGIN || kind == pg.TransactionStmtKind_TRANS_STMT_START
}

// features is what a parse tree does.
type features struct{ asks, reads, needsLeader bool }

func (f *features) collect(m proto.Message) bool {
	switch n := m.(type) {
	case *pg.FuncCall:
		last := len(n.Funcname) - 1
		builtin := last == 0 || parser.ConstText(n.Funcname[last-1]) == "pg_catalog"
		if builtin && slices.Contains(recoveryFunctions, parser.ConstText(n.Funcname[last])) {
			f.asks = true
		} else {
			f.reads = true
		}
	case *pg.ResTarget: // the client has been told the PID of its session on the leader, and may compare the two
		if name := n.Val.GetFuncCall().GetFuncname(); len(name) > 0 && parser.ConstText(name[len(name)-1]) == "pg_backend_pid" {
			f.needsLeader = true
		}
	case *pg.RangeVar:
		f.reads = true
	case *pg.IntoClause, *pg.LockingClause, *pg.InsertStmt, *pg.UpdateStmt, *pg.DeleteStmt, *pg.MergeStmt:
		f.needsLeader = true
	}
	return true
}
