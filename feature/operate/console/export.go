package console

import (
	"bufio"
	"cmp"
	"context"
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// export runs a query again and sends its rows as a file. It is read-only, so that nothing takes effect twice.
func (r *request) export() error {
	q, err := r.readQuery()
	if err != nil {
		return err
	}
	if q.Format != "xlsx" && q.Format != "parquet" {
		return pgerr.Unsupported("export format %q", q.Format)
	}
	return r.withSession(q.target, func(ctx context.Context, s *session) error {
		statements, err := split(s, q.SQL, true)
		if len(statements) != 1 || statements[0].Node.GetSelectStmt() == nil {
			return cmp.Or[error](err, pgerr.New(pgerr.InvalidParameterValue, "only the result of a SELECT can be exported in this format"))
		}
		begin, end := "BEGIN READ ONLY", "ROLLBACK"
		if s.TxStatus() != 'I' {
			begin, end = "SAVEPOINT console_export; SET LOCAL transaction_read_only = on", "ROLLBACK TO console_export; RELEASE console_export"
		}
		if err := s.Exec(ctx, begin).Close(); err != nil {
			return err
		}
		r.w.Header().Set("Content-Type", "application/octet-stream")
		out := bufio.NewWriterSize(r.w, 1<<20) // an early error can still be reported
		sql := statements[0].Text
		if q.Format == "xlsx" {
			sql, err = instantsAsText(ctx, s, sql)
		}
		if err == nil {
			_, err = s.CopyTo(ctx, out, "COPY ("+sql+"\n) TO STDOUT (format "+q.Format+")")
		}
		if failure := s.Exec(ctx, end).Close(); failure != nil {
			return cmp.Or(err, failure, s.Close(ctx))
		} else if err != nil {
			return err
		}
		return out.Flush()
	})
}

// instantsAsText makes a query return instants as the console shows them. A spreadsheet has no type for them, and would get texts in UTC.
func instantsAsText(ctx context.Context, s *session, sql string) (string, error) {
	described, err := s.Prepare(ctx, "", sql, nil)
	if err != nil {
		return "", err
	}
	var aliases, outputs []safesql.SQL
	found := false
	for i, f := range described.Fields {
		alias := safesql.Ident("c" + strconv.Itoa(i))
		if aliases = append(aliases, alias); types.OID(f.DataTypeOID) == types.Timestamptz.OID {
			alias, found = safesql.Format("%s::pg_catalog.text", alias), true
		}
		outputs = append(outputs, safesql.Format("%s AS %s", alias, safesql.Ident(f.Name)))
	}
	if !found {
		return sql, nil
	}
	return safesql.Format("SELECT %s FROM (%s\n) result (%s)",
		safesql.Join(outputs, ", "), safesql.Unchecked(sql), safesql.Join(aliases, ", ")).String(), nil
}
