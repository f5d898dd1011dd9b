package auth

import (
	"datapunk/ext"
	"datapunk/types"
)

// deleteErasedRecords implements migration_erased.sql. It uses the tables of the schema auth as their owners, who choose their triggers.
func deleteErasedRecords(s ext.Session, _ ext.Row) (any, error) {
	rows, err := s.System(`SELECT (SELECT json_agg(lower(subject_key)) FROM datapunk_compliance.receipts WHERE subject_table = 'auth.users'),
		(SELECT relowner FROM pg_class WHERE oid = to_regclass('auth.users')), (SELECT relowner FROM pg_class WHERE oid = to_regclass('auth.audit_log_entries'))`)
	if err != nil {
		return nil, err
	}
	// Each step turns a JSON array into the next: the erased users, those that have not returned, their addresses, and the unused ones.
	list, users, log := rows[0][0], types.OID(rows[0].Int(1)), types.OID(rows[0].Int(2))
	for _, step := range []struct {
		owner types.OID
		sql   string
	}{
		{users, "SELECT json_agg(id) FROM (SELECT json_array_elements_text($1::json) EXCEPT SELECT id::text FROM auth.users) erased (id)"},
		{log, `WITH entries AS (DELETE FROM auth.audit_log_entries
				WHERE coalesce(payload #>> '{traits,user_id}', payload ->> 'actor_id') IN (SELECT json_array_elements_text($1::json))
				RETURNING coalesce(payload #>> '{traits,user_email}', payload ->> 'actor_username') AS address)
			SELECT json_agg(DISTINCT address) FROM entries`},
		{users, "SELECT json_agg(address) FROM (SELECT json_array_elements_text($1::json) EXCEPT SELECT email FROM auth.users) unused (address)"},
	} {
		if list == nil {
			return true, nil
		}
		query := ext.Query{SQL: step.sql, Args: []any{list}, Unforced: true, Each: func(r ext.Row) error { list = r[0]; return nil }}
		if err := s.As(step.owner, func() error { _, err := s.Run(query); return err }); err != nil {
			return nil, err
		}
	}
	_, err = s.System("DELETE FROM datapunk_auth.mail WHERE recipient IN (SELECT json_array_elements_text($1::json))", list)
	return true, err
}
