package llm

import (
	"context"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
)

const keptDays = 90

// account is a role's token ledger. It is written in transactions of its own, so that a rollback refunds nothing.
type account struct {
	host           ext.Host
	database, name string
	role           int64
}

// accountOf returns the session user's account, which SET ROLE cannot evade. For a superuser it returns the current role's.
func accountOf(s ext.Session) (account, error) {
	a := account{host: s.Host(), database: s.Database().Name, name: s.User().Name, role: int64(s.User().OID)}
	user := engine.SessionOf(s).SessionRole()
	rows, err := s.System("SELECT oid, rolname FROM pg_roles WHERE oid = $1::oid AND NOT rolsuper", user.OID)
	if len(rows) > 0 {
		a.role, a.name = rows[0].Int(0), rows[0].Text(1)
	}
	return a, err
}

// transact has a deadline, since it may wait for a lock of the calling transaction.
func (a account) transact(ctx context.Context, fn func(ext.Session) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, a.host.Timeout(), pgerr.New(pgerr.LockNotAvailable, "timed out writing to pgml.token_ledger"))
	defer cancel()
	err := asSystem(ctx, a.host, a.database, fn)
	if err != nil && pgerr.Of(err).Code == readOnly {
		return pgerr.New(readOnly, "cannot call a model on a read-only node").WithHint("Tokens are charged on the leader. Connect to it.")
	}
	return err
}

// reserve charges tokens if the budget has room for them.
func (a account) reserve(ctx context.Context, day string, tokens int64) error {
	return a.transact(ctx, func(s ext.Session) error {
		rows, err := s.System(`INSERT INTO pgml.token_ledger AS l VALUES ($1, $2::date, 1, $3)
			ON CONFLICT (role, day) DO UPDATE SET requests = l.requests + 1, tokens = l.tokens + $3
			RETURNING requests, tokens, coalesce((SELECT tokens_per_day FROM pgml.token_budgets b WHERE b.role = l.role), current_setting($4)::bigint)`,
			a.role, day, tokens, budgetSetting)
		if err != nil {
			return err
		}
		requests, total, budget := rows[0].Int(0), rows[0].Int(1), rows[0].Int(2)
		if budget >= 0 && total > budget {
			return pgerr.Newf(overBudget, "daily token budget of role %q exceeded", a.name).
				WithDetail("It has used %d of %d tokens, and the request needs about %d.", total-tokens, budget, tokens)
		}
		if requests == 1 {
			return tokenLedger.Expire(s, (keptDays+1)*24*time.Hour)
		}
		return nil
	})
}

// adjust corrects a reservation.
func (a account) adjust(ctx context.Context, day string, tokens int64) error {
	return a.transact(ctx, func(s ext.Session) error {
		return extsql.Exec(s, "UPDATE pgml.token_ledger SET tokens = tokens + $3 WHERE role = $1::regrole AND day = $2::date", a.role, day, tokens)
	})
}

var tokenLedger = ext.History{Table: "pgml.token_ledger", Order: "day"}
