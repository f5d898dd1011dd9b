package sink

import (
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
)

// A receiver is truncated only on request, since it may be an archive. Until then its sink records why it may differ from the table.

// The causes have a table of their own. A worker keeps updating its sink's row, so DDL that wrote it would fail under REPEATABLE READ.
const divergenceMigration = `
CREATE TABLE datapunk_sink.divergences (sink bigint PRIMARY KEY REFERENCES datapunk_sink.sinks ON DELETE CASCADE, cause text NOT NULL);
ALTER TABLE datapunk_sink.divergences ENABLE ROW LEVEL SECURITY;`

const (
	causeDDL     = "a statement has changed rows of the table without logging them"
	causeRestart = "the sink has started over without truncating its receiver, which may have rows that the table lacks"
	resyncHint   = "To have it truncated and filled again, call datapunk.resync_sink."
)

var divergenceFunctions = []ext.BuiltinFunction{
	{OID: 15558, Name: "resync_sink", Grantee: ext.Public, Impl: ext.Function(resyncSink), Parameters: []ext.Parameter{nameParameter},
		Comment: "Makes a sink send a truncation and all rows of its table, so that its receiver matches the table again."},
	{OID: 15559, Name: "accept_sink_divergence", Grantee: ext.Public, Impl: ext.Function(acceptDivergence), Parameters: []ext.Parameter{nameParameter},
		Comment: "Clears the warning that a sink's receiver differs from its table, and sends nothing."},
}

// setDiverged stores a cause, which must quote no data. An empty one says that the receiver is right.
func (k *sink) setDiverged(s ext.Session, cause string) error {
	if cause == "" {
		return extsql.Exec(s, "DELETE FROM datapunk_sink.divergences WHERE sink = $1", k.id)
	}
	return extsql.Exec(s, "INSERT INTO datapunk_sink.divergences VALUES ($1, $2) ON CONFLICT (sink) DO UPDATE SET cause = $2", k.id, cause)
}

func resyncSink(s ext.Session, args ext.Row) (any, error) {
	k, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if k.paused || k.restored {
		s.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "sink \"" + k.name + "\" will send all rows when it is resumed"})
	}
	return nil, k.demand(s, needsReplace)
}

func acceptDivergence(s ext.Session, args ext.Row) (any, error) {
	k, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return nil, k.setDiverged(s, "")
}
