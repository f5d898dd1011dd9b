// Package pgaudit provides pgAudit's session and object audit logging, a hash-chained audit log, and datapunk.access_history.
//
// settings.go turns a session's settings into a config, which is the session's ext.Auditor (auditor.go). Records go to the server
// log in pgAudit's format, or to the node's chain (chain.go; docs/format/audit.md).
//
// Invariants:
//
//	A1  Unless pgaudit.log_rows is on, a query's records are written before it reads or changes a row.
//	A2  A statement whose records cannot be appended to the chain fails, except transaction control.
//	A3  The chain is outside all transactions, and loses only whole segments, the oldest first.
package pgaudit

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

const name = "pgaudit"

func init() {
	ext.Register(ext.Extension{Name: name, Files: files, Settings: settings, Audit: configure, Start: start, Metrics: metrics,
		Views: []ext.View{accessHistory}, Functions: function.Table{
			"pgaudit_read_log":     {Set: readLog},
			"pgaudit_chain_head":   ext.Function(chainHead),
			"pgaudit_verify_chain": ext.Function(verifyChain),
		}})
}
