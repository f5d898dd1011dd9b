package sqlcheck

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/feature/schema/plpgsql_check/analyzer"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/routine"
	"datapunk/types"
)

// noteRoutine remembers the routine that the current statement has created or replaced.
func (c *checker) noteRoutine(before, after catalog.Snapshot) {
	for o := range after.All(desc.ClassProc) {
		if oid := o.ID().OID; before.Get(desc.ClassProc, oid) != o {
			c.routines[oid] = c.at
		}
	}
}

// checkRoutines analyzes PL/pgSQL bodies at the end of the script, since they may name what later statements create. A trigger
// function is analyzed for the first of its triggers.
func (c *checker) checkRoutines() error {
	b, err := c.run.Binder("")
	if err != nil || len(c.routines) == 0 {
		return err
	}
	triggers := map[types.OID]analyzer.Options{}
	for o := range b.Catalog.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); triggers[t.Function].Table == nil {
			triggers[t.Function] = analyzer.Options{Table: b.Catalog.Relation(t.Table), OldTable: t.OldTable, NewTable: t.NewTable}
		}
	}
	for oid, at := range c.routines {
		if f := b.Functions.Func(oid); f != nil && f.Language == routine.PLpgSQL {
			c.at = at
			c.checkBody(f, triggers[oid])
		}
	}
	return nil
}

func (c *checker) checkBlock(n *pg.DoStmt) {
	for _, arg := range n.Args {
		if d := arg.GetDefElem(); d.Defname == "as" {
			c.checkBody(&function.Func{Source: d.Arg.GetString_().GetSval(), Kind: function.Procedure, Language: routine.PLpgSQL,
				Return: types.VoidType, Volatility: function.Volatile}, analyzer.Options{})
		}
	}
}

// checkBody reports errors as warnings: they are raised only if their line is reached.
func (c *checker) checkBody(f *function.Func, o analyzer.Options) {
	report, err := analyzer.Analyze(c.session.Context(), c.run, f, o)
	if err != nil {
		c.report(levelInfo, "unchecked", pgerr.Of(err))
		return
	}
	for _, issue := range report.Issues {
		e := pgerr.New(issue.Code, issue.Message)
		if issue.Line > 0 {
			e.WithDetail("Line %d of the body, at %s.", issue.Line, issue.Statement)
		}
		e.Hint = issue.Hint
		c.report(levelWarning, "plpgsql", e)
	}
}
