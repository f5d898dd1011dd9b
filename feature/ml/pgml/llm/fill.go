package llm

import (
	"context"
	"fmt"
	"slices"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

const (
	maxErrors    = 10_000 // per column
	maxTextBytes = 1 << 20
	// probeText is an input that any working model accepts.
	probeText = "test"
)

// pendingRow is a row that needs an embedding.
type pendingRow struct {
	text     string // empty if it is too long
	digest   any    // of the key and the text
	shownKey string
	key      []any
}

// pass goes through the pending rows once, in the order of their keys. No session is open during a request.
func (w worker) pass(ctx context.Context) error {
	var after []any
	for {
		var model *client
		var rows []pendingRow
		err := w.transact(ctx, func(s ext.Session, c *column, key []int16) (err error) {
			if model, err = newClient(s, embeddings, c.model, c.kwargs); err != nil {
				return err
			}
			if rows, err = c.readPending(s, key, after, model.batchSize()); err != nil || len(rows) > 0 {
				return err
			}
			return w.setError(s, nil)
		})
		if err != nil || len(rows) == 0 {
			return err
		}
		if err := w.fill(ctx, model, rows); err != nil {
			return err
		}
		after = rows[len(rows)-1].key
	}
}

// readPending returns the next rows after a key, except those that have failed with their present text.
func (c *column) readPending(s ext.Session, key []int16, after []any, limit int) (pending []pendingRow, _ error) {
	keys, condition := c.each(key, "t.%s", ", "), c.pending()
	if after != nil {
		condition += fmt.Sprintf(" AND (%s) > (%s)", keys, c.parameters(key))
	}
	shownKey := "ROW(" + keys + ")::text"
	digest := fmt.Sprintf("sha256(convert_to(%s || %s, 'UTF8'))", shownKey, c.text())
	text := fmt.Sprintf("CASE WHEN octet_length(%s) <= %d THEN %[1]s END", c.text(), maxTextBytes)
	rows, err := query(s, fmt.Sprintf(`SELECT %s, %s, %s, %s FROM %s t
		WHERE %s AND %[2]s NOT IN (SELECT digest FROM pgml.embedding_errors WHERE id = %[7]d::oid) ORDER BY %s LIMIT %d`,
		text, digest, shownKey, c.each(key, "%s::text", ", "), c.rows(), condition, c.id, keys, limit), after...)
	for _, row := range rows {
		pending = append(pending, pendingRow{text: row.Text(0), digest: row[1], shownKey: row.Text(2), key: row[3:]})
	}
	return pending, err
}

// fill embeds and stores rows. It halves a batch that fails until it has found the rows at fault, or what fits in the budget.
func (w worker) fill(ctx context.Context, model *client, rows []pendingRow) error {
	texts := sliceutil.Map(rows, func(row pendingRow) string { return row.text })
	answers, err := model.answer(ctx, texts)
	if err == nil {
		return w.store(ctx, rows, answers)
	}
	switch code := pgerr.Of(err).Code; {
	case code != rejectedInput && code != serverFailure && code != overBudget, code == overBudget && len(rows) == 1:
		return err
	case len(rows) > 1:
		if err := w.fill(ctx, model, rows[:len(rows)/2]); err != nil {
			return err
		}
		return w.fill(ctx, model, rows[len(rows)/2:])
	}
	if _, err := model.request(ctx, []string{probeText}); err != nil { // the row is not at fault
		return err
	}
	return w.transact(ctx, func(s ext.Session, c *column, _ []int16) error { return c.recordFailure(s, rows[0], err) })
}

// store writes the embeddings of the rows whose text is unchanged. It leaves locked rows to a later pass.
func (w worker) store(ctx context.Context, rows []pendingRow, answers []any) error {
	return w.transact(ctx, func(s ext.Session, c *column, key []int16) error {
		for i, row := range rows {
			err := s.Try(func() error { return c.update(s, key, row, answers[i]) })
			if err != nil && ctx.Err() == nil && !affectsAllRows(err) {
				err = c.recordFailure(s, row, err)
			}
			if err != nil {
				return err
			}
		}
		return w.setError(s, nil)
	})
}

func (c *column) update(s ext.Session, key []int16, row pendingRow, embedding any) error {
	if row.text == "" {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the text exceeds %d bytes", maxTextBytes)
	}
	match, next := fmt.Sprintf("(%s) = (%s)", c.each(key, "%s", ", "), c.parameters(key)), len(key)+1
	locked, err := query(s, fmt.Sprintf("SELECT %s FROM %s WHERE %s FOR NO KEY UPDATE SKIP LOCKED", c.text(), c.rows(), match), row.key...)
	if err != nil || len(locked) == 0 || locked[0].Text(0) != row.text {
		return err
	}
	stored, err := query(s, fmt.Sprintf("UPDATE %s SET %s = $%d::real[] WHERE %s RETURNING %[2]s IS NOT NULL", c.rows(), c.quoted(c.target), next, match),
		append(slices.Clone(row.key), embedding)...)
	if err == nil && (len(stored) == 0 || !stored[0].Bool(0)) { // or each pass would pay for the row again
		return pgerr.New(rejectedInput, "a trigger discarded the embedding or changed the text")
	}
	return err
}

// affectsAllRows recognizes errors of the transaction, the statement or the node by their class.
func affectsAllRows(err error) bool {
	return slices.Contains([]string{"25", "40", "42", "53", "55", "57", "58"}, string(pgerr.Of(err).Code)[:2])
}

func (c *column) recordFailure(s ext.Session, row pendingRow, cause error) error {
	count, err := s.System("SELECT count(*) FROM pgml.embedding_errors WHERE id = $1::oid", c.id)
	if err != nil {
		return err
	}
	if count[0].Int(0) >= maxErrors {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "%d rows have failed", maxErrors).WithHint("See pgml.embedding_errors.")
	}
	return extsql.Exec(s, "INSERT INTO pgml.embedding_errors VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
		c.id, row.digest, c.table.OID, row.shownKey, ext.ErrorText(cause))
}
