package eventtrigger

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv/envtest"
)

func TestCommandsAreRecorded(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	ev := New(&Env{Env: s.Env, InExtensionScript: func() bool { return false }})
	_, err := ev.Rows("pg_event_trigger_ddl_commands")
	s.Fails(err, pgerr.ERIEEventTriggerProtocolViolated)
	ev.current = &command{tag: "CREATE SCHEMA", event: "ddl_command_end", before: s.CatalogChanges.Snapshot()}
	x := ev.Observe(t.Context(), &ddl.Executor{Writer: s.CatalogChanges})
	s.Must(x.Writer.Put(t.Context(), &desc.Schema{OID: 20000, Name: "sales", Owner: desc.Superuser}))
	ev.RecordMain(&logical.CreateSchema{})
	rows, err := ev.Rows("pg_event_trigger_ddl_commands")
	s.Equal("[[2615 20000 0 CREATE SCHEMA schema <nil> sales false <nil>]] <nil>", rows, err)
}
