// Package ddlcmd runs the statements that change the catalog: it binds one, hands it to its executor, and repeats both if an object
// has changed before it was locked.
package ddlcmd

import (
	"context"
	"errors"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/command/eventtrigger"
	"datapunk/server/extension/extscript"
	"datapunk/server/maintenance"
	"datapunk/server/replication"
	"datapunk/server/runtime/call"
	"datapunk/server/session/sqlerror"
	"datapunk/server/settings/guc"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Settings    *guc.Values
	Maintenance maintenance.Runner
	Scripts     *extscript.Installer
	Events      *eventtrigger.State
	Replication *replication.Backend

	DDL              func(ctx context.Context, w catalog.Writer) *ddl.Executor
	CreateTempSchema func(ctx context.Context) (types.OID, error)
	// CheckNotInUse refuses to change a relation that has running queries or pending triggers.
	CheckNotInUse func(u logical.Utility) error
	// AlterOnline calls run, which runs a statement, once or for each attempt of an online rewrite.
	AlterOnline func(ctx context.Context, sql string, node *pg.Node, run func() error) error
	// AsDefiner switches to a role as a SECURITY DEFINER function does.
	AsDefiner func(role *desc.Role) (restore func())
}

// Run runs a statement that changes the catalog.
func Run(ctx context.Context, env *Env, sql string, st *parser.Statement) (string, error) {
	env.Begin()
	if stmt.Discards(st.Node) {
		kv.UseReserve(env.Txn)
	}
	if n := st.Node.GetCreateSchemaStmt(); n != nil && len(n.SchemaElts) > 0 {
		return createSchema(ctx, env, sql, n)
	}
	if n := st.Node.GetImportForeignSchemaStmt(); n != nil {
		return ddlbind.ImportTag, importSchema(ctx, env, sql, n)
	}
	change, err := define(ctx, env, sql, st.Node)
	if err != nil {
		if st.Node.GetCreateFunctionStmt() != nil {
			call.LocateErrorInBody(sql, err)
		}
		return "", err
	}
	return change.Tag(), nil
}

// define runs a statement that changes the catalog, again if what it is about was changed
// before it could be locked.
func define(ctx context.Context, env *Env, sql string, node *pg.Node) (logical.Utility, error) {
	return RunFor(ctx, env, sql, node, 0)
}

// RunFor is define on behalf of an object's owner, unless that is 0: the statement has the current role's privileges, but all
// expressions that it evaluates run as the owner.
func RunFor(ctx context.Context, env *Env, sql string, node *pg.Node, owner types.OID) (logical.Utility, error) {
	made, err := sequencesOf(ctx, env, sql, node)
	if err != nil {
		return nil, err
	}
	var change logical.Utility
	err = env.AlterOnline(ctx, sql, node, func() (err error) {
		for {
			if change, err = defineOnce(ctx, env, sql, node, made, owner); !errors.Is(err, ddl.ErrChanged) {
				return err
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
	})
	return change, err
}

// sequencesOf makes the sequences of new columns, which expressions of their table may name.
func sequencesOf(ctx context.Context, env *Env, sql string, node *pg.Node) ([]logical.Serial, error) {
	create, alter := node.GetCreateStmt(), node.GetAlterTableStmt()
	if create == nil && alter == nil || env.ReadOnly {
		return nil, nil
	}
	w, err := env.CatalogWriter()
	if err != nil {
		return nil, err
	}
	b := env.Binder(sql, w.Snapshot())
	b.Notice = func(*pgerr.Error) {} // they come when all of the statement is bound
	var of *desc.Relation
	var t *logical.CreateTable
	if create != nil {
		t, err = ddlbind.New(b).Sequences(create)
	} else {
		of, t = ddlbind.New(b).AddedSequences(alter)
	}
	if err != nil || t == nil || t.Serial == nil { // what is wrong is said then too
		return nil, nil
	}
	return t.Serial, env.DDL(ctx, w).SerialSequences(t, of)
}

// withSequences gives a statement the sequences that are there already, in their order.
func withSequences(change logical.Utility, made []logical.Serial) {
	switch u := change.(type) {
	case *logical.CreateTable:
		for i := range made {
			u.Serial[i].Made = made[i].Made
		}
	case *logical.Alter:
		for _, a := range u.Actions {
			if a, ok := a.(*logical.AddColumn); ok && a.Serial != nil && len(made) > 0 {
				a.Serial.Made, made = made[0].Made, made[1:]
			}
		}
	}
}

// defineOnce binds the statement and runs it; made are sequences of a new table that are there already.
func defineOnce(ctx context.Context, env *Env, sql string, node *pg.Node, made []logical.Serial, owner types.OID) (logical.Utility, error) {
	for _, c := range node.GetAlterTableStmt().GetCmds() {
		if c.GetAlterTableCmd().Def.GetPartitionCmd().GetConcurrent() {
			if err := env.PreventInBlock("ALTER TABLE ... DETACH CONCURRENTLY"); err != nil {
				return nil, err
			}
		}
	}
	if tag := ddlbind.CommandTag(node); env.ReadOnly && tag != "" {
		return nil, sqlerror.ReadOnly(tag)
	} else if env.ReadOnly && node.GetTruncateStmt() != nil {
		return nil, sqlerror.ReadOnly("TRUNCATE TABLE")
	}
	w, err := env.CatalogWriter()
	if err != nil {
		return nil, err
	}
	b := env.Binder(sql, w.Snapshot())
	b.Itself = func(t *logical.CreateTable, text string) (named bool, err error) {
		if named = introspect.New(env.Env).WillName(w.Snapshot(), t, text); named && t.OID == 0 {
			t.OID, err = w.NewOID(ctx)
		}
		return named, err
	}
	x := env.DDL(ctx, w)
	x.Text = sql
	if owner != 0 { // b and x keep the current role
		defer env.AsOwner(owner)()
	}
	change, err := ddlbind.New(b).Bind(node)
	if err != nil && b.WantsTemporary {
		if _, err := env.CreateTempSchema(ctx); err != nil {
			return nil, err
		}
		return defineOnce(ctx, env, sql, node, made, owner)
	}
	if err != nil {
		return nil, err
	}
	if env.ReadOnly {
		return nil, sqlerror.ReadOnly(change.Tag())
	}
	withSequences(change, made)
	if err := env.CheckNotInUse(change); err != nil {
		return nil, err
	}
	if err := introspect.New(env.Env).KeepBounds(w.Snapshot(), change); err != nil {
		return nil, err
	}
	env.Queried = true
	x.Uses = b.Uses()
	if err := execute(ctx, env, x, w, change); err != nil {
		return nil, err
	}
	env.Txn.NextCommand()
	env.Events.Record(change, ddlbind.CommandTag(node))
	return change, nil
}

func execute(ctx context.Context, env *Env, x *ddl.Executor, w catalog.Writer, change logical.Utility) error {
	switch u := change.(type) {
	case *logical.CreateExtension:
		return env.Scripts.Create(ctx, w, u)
	case *logical.UpdateExtension:
		return env.Scripts.Update(ctx, w, u)
	case *logical.CreateIndex:
		if u.Concurrently {
			return env.Maintenance.CreateConcurrently(ctx, w, u)
		}
	case *logical.Drop:
		if u.Concurrently {
			return env.Maintenance.DropConcurrently(ctx, w, u)
		}
		if len(u.Objects) == 1 && u.Objects[0].Class == desc.ClassSubscription {
			return env.Replication.DropSubscription(ctx, w, u)
		}
	case *logical.Alter:
		for _, a := range u.Actions {
			if d, ok := a.(*logical.Detach); ok && d.Concurrently {
				return env.Maintenance.DetachConcurrently(ctx, w, u, d)
			}
		}
	case *logical.CreatePlain:
		if u.Object.ID().Class == desc.ClassSubscription {
			return env.Replication.CreateSubscription(ctx, w, u)
		}
	case *logical.AlterPlain:
		if u.Refresh != nil {
			return env.Replication.AlterSubscription(ctx, w, u)
		}
	}
	return x.RunOrRebind(change)
}

// OwnerOfAltered returns the owner of the table or domain that an ALTER TABLE or ALTER DOMAIN names, and otherwise 0.
func OwnerOfAltered(env *Env, node *pg.Node) types.OID {
	snapshot, err := env.Catalog()
	if err != nil {
		return 0
	}
	b := env.Binder("", snapshot)
	if n := node.GetAlterTableStmt(); n != nil {
		if r, _ := b.FindRelation(n.Relation); r != nil {
			return r.Owner
		}
	} else if n := node.GetAlterDomainStmt(); n != nil {
		if t, _, err := b.TypeName(&pg.TypeName{Names: n.TypeName, Typemod: -1}); err == nil {
			return t.Owner
		}
	}
	return 0
}
