package dblink

import (
	"context"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

func (c *call) sendQuery() (any, error) {
	if c.results != nil {
		c.session.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion,
			Message: "could not send query: another command is already in progress"})
		return 0, nil
	}
	if err := c.send(c.args.Text(0)); err != nil {
		c.abandon()
		return nil, err
	}
	c.awaitResult()
	return 1, nil
}

func (l *link) awaitResult() {
	l.async = true
	l.waiting.Store(true)
	l.waiter.Go(func() {
		l.hasNext = l.results.NextResult()
		l.waiting.Store(false)
	})
}

func (c *call) isBusy() (any, error) {
	if c.waiting.Load() {
		return 1, nil
	}
	return 0, nil
}

// getResult returns the next result, and no rows after the last.
func (c *call) getResult() (rows *remote.Spool, err error) {
	if !c.async {
		return nil, nil
	}
	err = c.wait(func() error {
		if c.waiter.Wait(); !c.hasNext {
			return c.finish()
		}
		c.async = false
		return c.checkResult()
	})
	if err == nil && c.results != nil {
		rows, err = c.readResult()
	}
	if err != nil {
		c.abandon()
	} else if c.results != nil {
		c.awaitResult()
		c.waiting.Store(false) // the end of the query has usually arrived
	}
	return rows, c.report(err, "executing query")
}

func (c *call) cancelQuery() (any, error) {
	ctx, cancel := context.WithTimeout(function.Pinned(c.session.Context()), c.Timeout())
	defer cancel()
	if err := c.CancelRequest(ctx); err != nil {
		return pgerr.Message(err), nil
	}
	return "OK", nil
}

func getNotify(s ext.Session, args ext.Row) ([]ext.Row, error) {
	return withCall(s, args, 0, byName, func(c *call) (rows []ext.Row, _ error) {
		if c.results == nil { // an empty query reads what has arrived
			if _, err := c.command(""); err != nil {
				return nil, c.report(err, "receiving notifications")
			}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if dropped := c.dropped; dropped > 0 {
			c.dropped = 0
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "%d notifications were lost, because more than %d were waiting", dropped, maxNotifications).
				WithHint("The next call of dblink_get_notify returns the latest ones.")
		}
		rows, c.notifications = c.notifications, nil
		return rows, nil
	})
}
