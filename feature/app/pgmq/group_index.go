package pgmq

import (
	"fmt"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
)

func (q queue) groupIndex() string { return "q_" + q.folded + "_fifo_idx" }

// hasGroupIndex is false for the index of that name that pgmq's own script creates, which has the headers as its only key.
func (q queue) hasGroupIndex() bool {
	snapshot, schema := schemaOf(q.s)
	if schema == nil {
		return false
	}
	r := snapshot.RelationNamed(schema.OID, q.groupIndex())
	return r != nil && r.Index != nil && len(r.Index.Keys) == 2 && !r.Index.Invalid
}

func createGroupIndex(q queue, _ ext.Row) (any, error) {
	if err := q.lock(); err != nil || q.hasGroupIndex() {
		return nil, err
	}
	name := ext.QuoteName(q.groupIndex())
	if q.hasRelation(q.groupIndex()) {
		if err := extsql.Run(q.s, "DROP INDEX pgmq."+name); err != nil {
			return nil, err
		}
	}
	return nil, extsql.Run(q.s, fmt.Sprintf("CREATE INDEX %s ON %s ((%s), msg_id)", name, q.table(), groupOf))
}
