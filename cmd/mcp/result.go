package mcp

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/textutil"
)

// result is the output of every tool.
type result struct {
	Columns   []string    `json:"columns,omitempty"`
	Rows      [][]*string `json:"rows,omitempty" jsonschema:"the values as PostgreSQL prints them, or null"`
	Status    string      `json:"status,omitempty" jsonschema:"the command tag, such as UPDATE 3"`
	Notices   []string    `json:"notices,omitempty"`
	Truncated []string    `json:"truncated,omitempty" jsonschema:"what was left out; absent if the result is complete"`
}

const maxNotices = 20

// reservedBytes of a reply are for its envelope, the status and the notes on what is missing.
const reservedBytes = 1200

// MinBytes is the lowest value of Options.MaxBytes.
const MinBytes = 2000

// collector keeps as much of a server's answer as the limits allow.
type collector struct {
	result
	limits   *Options
	drains   bool // read to the end even when the result is full, so that the statement commits
	finished bool // the server has ended the statement

	rowBytes, noticeBytes int
	full                  string // the flag that has stopped the rows
	cutValues             bool
	omittedNotices        int
}

// receive reads the answer to a statement.
func (c *collector) receive(ctx context.Context, conn *pgconn.PgConn) (failure error) {
	for c.full == "" || c.drains {
		message, err := conn.ReceiveMessage(ctx)
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.RowDescription:
			c.startRows(m.Fields)
		case *pgproto3.DataRow:
			c.addRow(m.Values)
		case *pgproto3.CommandComplete:
			c.Status = string(m.CommandTag)
		case *pgproto3.NoticeResponse:
			c.addNotice(m.Severity + ": " + m.Message)
		case *pgproto3.ErrorResponse:
			failure = c.describe(m)
		case *pgproto3.CopyInResponse, *pgproto3.CopyOutResponse:
			return errors.New("COPY from or to the client is not supported: use SELECT or INSERT")
		case *pgproto3.ReadyForQuery:
			if c.finished = true; failure == nil && m.TxStatus != 'I' {
				return errors.New("the call left a transaction open, which was rolled back: each call has its own session")
			}
			return failure
		}
	}
	return nil
}

// startRows discards the rows of an earlier statement of the same call.
func (c *collector) startRows(fields []pgproto3.FieldDescription) {
	c.Columns, c.Rows, c.full, c.cutValues = nil, nil, "", false
	for _, f := range fields {
		c.Columns = append(c.Columns, string(f.Name))
	}
	if c.rowBytes = replySize(c.Columns); c.rowBytes+c.noticeBytes > c.budget() {
		c.Columns, c.rowBytes, c.full = nil, 0, "--max-bytes"
	}
}

// budget returns the bytes for columns, rows and notices.
func (c *collector) budget() int { return c.limits.MaxBytes - reservedBytes }

func (c *collector) addRow(values [][]byte) {
	if c.full == "" && len(c.Rows) == c.limits.MaxRows {
		c.full = "--max-rows"
	}
	if c.full != "" {
		return
	}
	row, cutValues := make([]*string, len(values)), false
	for i, v := range values {
		if v != nil {
			row[i], cutValues = new(cut(v, c.limits.MaxValue)), cutValues || len(v) > c.limits.MaxValue
		}
	}
	if c.rowBytes += replySize(row); c.rowBytes+c.noticeBytes > c.budget() {
		c.full = "--max-bytes"
		return
	}
	c.Rows, c.cutValues = append(c.Rows, row), c.cutValues || cutValues
}

// addNotice leaves at least half of the bytes to rows.
func (c *collector) addNotice(text string) {
	text = cut(text, c.limits.MaxValue)
	size := c.noticeBytes + replySize(text)
	if len(c.Notices) == maxNotices || size > min(c.budget()/2, c.budget()-c.rowBytes) {
		c.omittedNotices++
		return
	}
	c.Notices, c.noticeBytes = append(c.Notices, text), size
}

// complete returns the result with its notes on what is missing.
func (c *collector) complete() *result {
	if c.full != "" {
		c.Truncated = append(c.Truncated, fmt.Sprintf("only the first %d rows are shown (%s): filter, aggregate, or select fewer columns", len(c.Rows), c.full))
	}
	if c.cutValues {
		c.Truncated = append(c.Truncated, fmt.Sprintf("values that end in …[N bytes] were cut to %d bytes (--max-value): read the rest with substring()", c.limits.MaxValue))
	}
	if c.omittedNotices > 0 {
		c.Truncated = append(c.Truncated, fmt.Sprintf("%d notices are not shown", c.omittedNotices))
	}
	return &c.result
}

// describe returns an error with all that helps to correct the statement. Its parts may quote values of any size.
func (c *collector) describe(e *pgproto3.ErrorResponse) error {
	limit := max(c.limits.MaxValue, 1000)
	text := fmt.Sprintf("%s: %s (SQLSTATE %s)", e.Severity, cut(e.Message, limit), e.Code)
	for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}, {"CONTEXT", e.Where}} {
		if part[1] != "" {
			text += "\n" + part[0] + ": " + cut(part[1], limit)
		}
	}
	return errors.New(text)
}

// cut returns a value, or its whole characters within limit bytes followed by its length.
func cut[T string | []byte](value T, limit int) string {
	if len(value) <= limit {
		return string(value)
	}
	return fmt.Sprintf("%s…[%d bytes]", strings.ToValidUTF8(string(value[:limit]), ""), len(value))
}

// cutToFit cuts a text so that it has at most limit bytes as JSON.
func cutToFit(text string, limit int) string {
	keep := len(text)
	for len(textutil.JSON(cut(text, keep))) > limit && keep > 0 {
		keep = min(keep*9/10, limit)
	}
	return cut(text, keep)
}

// replySize returns what a value adds to a reply, which has it as structured content, and again as JSON within a string. The
// quotes of that string stand for the two commas.
func replySize(value any) int {
	text := textutil.JSON(value)
	return len(text) + len(textutil.JSON(text))
}
