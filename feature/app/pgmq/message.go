package pgmq

import (
	"context"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// The casts in these templates guarantee the functions' result types, whatever has become of the table.
const (
	returningID      = " RETURNING msg_id::int8"
	returningMessage = returningID + ", read_ct::int4, enqueued_at::timestamptz, vt::timestamptz, message::jsonb, headers::jsonb"

	setVisibilitySQL = "UPDATE %[1]s SET vt = clock_timestamp() + $3 * interval '1 second' WHERE msg_id = $2" + returningMessage
)

// oldestVisible returns a condition for the first visible messages that are not locked, and appends the time to the arguments.
// A constant limit keeps one cached plan good, and the planner would not use clock_timestamp() within an index condition.
func (c *call) oldestVisible(limit *vector.Vector, filter string) string {
	count := "ALL"
	if c.args = append(c.args, c.now()); !limit.Null(0) {
		count = fmt.Sprint(integer(limit))
	}
	// The index on vt would need a sort of all visible messages; coalesce hides it.
	return fmt.Sprintf(" WHERE msg_id = ANY (ARRAY(SELECT msg_id FROM %%[1]s WHERE coalesce(vt <= $%d, false) %s ORDER BY msg_id LIMIT %s FOR UPDATE SKIP LOCKED))",
		len(c.args), filter, count)
}

func (q queue) now() *vector.Vector {
	now := vector.New(types.Timestamptz, 1)
	vector.Of[int64](now)[0], now.Const = q.s.Env().Clock.Now(), true
	return now
}

func pop(c call) (rows, error) {
	if c.args[1].Null(0) {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "qty must not be null")
	}
	condition := c.oldestVisible(c.args[1], "")
	return c.run("DELETE FROM %[1]s" + condition + returningMessage)
}

func claim(c call) (rows, error) {
	filter := ""
	if pattern := ext.RowOf(c.s.Env().Format, c.args[3:], 0)[0]; pattern != nil && pattern != "{}" {
		filter = "AND message @> $4"
	}
	condition := c.oldestVisible(c.args[2], filter)
	return c.run("UPDATE %[1]s SET vt = $5 + $2 * interval '1 second', read_ct = read_ct + 1" + condition + returningMessage)
}

func deleteSQL(ids string) string { return "DELETE FROM %[1]s WHERE msg_id = " + ids + returningID }

func archiveSQL(ids string) string {
	return "WITH m AS (DELETE FROM %[1]s WHERE msg_id = " + ids + returningMessage + ") INSERT INTO %[2]s (msg_id, read_ct, enqueued_at, vt, message, headers) TABLE m" + returningID
}

// sendOptions returns the expressions for the optional arguments of send and send_batch, which their types tell apart.
func sendOptions(args values) (headers, visible string) {
	headers, visible = "NULL", "clock_timestamp()"
	for i := 2; i < len(args); i++ {
		switch parameter := fmt.Sprint("$", i+1); args[i].Type.OID {
		case types.OIDInt4:
			visible += " + " + parameter + " * interval '1 second'"
		case types.OIDTimestamptz:
			visible = parameter
		default:
			headers = parameter
		}
	}
	return headers, visible
}

func send(c call) (rows, error) {
	headers, visible := sendOptions(c.args)
	return c.run("INSERT INTO %[1]s (message, headers, vt) VALUES ($2, " + headers + ", " + visible + ")" + returningID)
}

func sendBatch(c call) (rows, error) {
	headers, visible := sendOptions(c.args)
	if headers != "NULL" {
		if mismatch, err := query(c.s, "SELECT 1 WHERE cardinality($2) NOT IN (0, coalesce(cardinality($1), 0))", c.args[1], c.args[2]); err != nil {
			return nil, err
		} else if len(mismatch) > 0 {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "headers must have one element for each message")
		}
	}
	return c.run("INSERT INTO %[1]s (message, headers, vt) SELECT *, " + visible + " FROM unnest($2, " + headers + "::jsonb[])" + returningID)
}

func integer(v *vector.Vector) int64 {
	if v.Null(0) {
		return 0
	} else if v.Type.OID == types.OIDInt4 {
		return int64(vector.Of[int32](v)[0])
	}
	return vector.Of[int64](v)[0]
}

// reading makes a read of a way to claim messages. It returns nothing only if no message is visible, but dead letters may leave it with
// fewer than were asked for.
func reading(claim func(call) (rows, error)) func(call) (rows, error) {
	return func(c call) (rows, error) {
		for {
			claimed, err := claim(c)
			if err != nil || len(claimed) == 0 {
				return nil, err
			}
			if live, err := c.divertDeadLetters(claimed); err != nil || len(live) > 0 {
				return live, err
			}
		}
	}
}

// polling repeats a read until it has a message. The fourth and fifth arguments are for that, and the others are the read's.
func polling(read func(call) (rows, error)) func(call) (rows, error) {
	return func(c call) (rows, error) {
		host, ctx := c.s.Host(), c.s.Context()
		deadline, interval := host.Now().Add(time.Duration(integer(c.args[3]))*time.Second), time.Duration(max(integer(c.args[4]), 1))*time.Millisecond
		c.args = append(c.args[:3], c.args[5:]...)
		for {
			messages, err := read(c)
			left := deadline.Sub(host.Now())
			if err != nil || len(messages) > 0 || left <= 0 {
				return messages, err
			}
			if !host.Sleep(ctx, min(interval, left)) {
				return nil, context.Cause(ctx)
			}
		}
	}
}
