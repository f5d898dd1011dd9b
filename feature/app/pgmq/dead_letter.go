package pgmq

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

func setDeadLetterQueue(q queue, args ext.Row) (any, error) {
	if args[1] == nil {
		return nil, q.setMeta("dead_letter_queue = NULL, max_reads = NULL")
	}
	target, err := queueNamed(q.s, args.Text(1))
	switch {
	case err != nil:
	case target.folded == q.folded || args.Int(2) < 1:
		err = pgerr.New(pgerr.InvalidParameterValue, "the dead-letter queue must be another queue, and max_reads positive")
	default:
		if err = target.lock(); err == nil && !target.exists("q_") {
			err = target.create(layout{})
		}
	}
	if err != nil {
		return nil, err
	}
	return nil, q.setMeta("dead_letter_queue = $2, max_reads = $3", target.name, args[2])
}

// divertDeadLetters moves the claimed messages that have been read too often, and returns the others. First reads cost nothing.
func (q queue) divertDeadLetters(claimed rows) (live rows, err error) {
	reads := func(message values) int64 { return integer(message[1]) }
	if !slices.ContainsFunc(claimed, func(m values) bool { return reads(m) > 1 }) {
		return claimed, nil
	}
	policy, err := query(q.s, "SELECT dead_letter_queue, max_reads FROM pgmq.meta WHERE lower(queue_name) = lower($1) AND max_reads > 0", q.name)
	if len(policy) == 0 {
		return claimed, err
	}
	var dead []string
	for _, m := range claimed {
		if reads(m) > policy[0].Int(1) {
			dead = append(dead, fmt.Sprint(integer(m[0])))
		} else {
			live = append(live, m)
		}
	}
	target, err := queueNamed(q.s, policy[0].Text(0))
	if err != nil || dead == nil {
		return live, err
	}
	// Headers need not be an object, so the original ones are nested.
	moved, err := q.move(target, "msg_id = ANY ($2::bigint[])",
		"jsonb_build_object('queue', $1, 'msg_id', msg_id, 'read_ct', read_ct - 1, 'enqueued_at', enqueued_at, 'headers', headers)", q.folded, "{"+strings.Join(dead, ",")+"}")
	if moved < int64(len(dead)) {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "a policy or trigger keeps messages of queue %q from its dead-letter queue", q.name))
	}
	return live, nil
}

func redrive(q queue, args ext.Row) (any, error) {
	target, err := queueNamed(q.s, args.Text(1))
	if err != nil {
		return nil, err
	}
	return q.move(target, "headers ->> 'queue' = $1", "nullif(headers -> 'headers', 'null')", target.folded)
}

func (q queue) move(target queue, condition, headers string, args ...any) (int64, error) {
	return q.s.Run(ext.Query{Args: args, SQL: fmt.Sprintf(`WITH m AS (DELETE FROM %s WHERE %s RETURNING *)
		INSERT INTO %s (message, headers, vt) SELECT message, %s, clock_timestamp() FROM m ORDER BY msg_id`, q.table(), condition, target.table(), headers)})
}
