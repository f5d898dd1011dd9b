package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/internal/httpsend"
)

const (
	callTimeout = 10 * time.Second
	minWindow   = 5 * time.Second // one sample of the history of metrics
)

// transact runs fn in a transaction of its own.
func transact(ctx context.Context, h ext.Host, database string, fn func(ext.Session) error) error {
	conn, err := h.Connect(ext.Login{Database: database, Application: extension})
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Do(ctx, fn)
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = transact(ctx, h, database, func(s ext.Session) error {
		p, err := readPolicy(s)
		if p != nil {
			owner, _ := s.Env().Names.RoleName(p.owner)
			jobs = []ext.Job{{ID: p.id, Name: "scaling", Owner: owner, Schedule: ext.Every(p.schedule), Overlap: ext.OverlapSkip,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
					return "", check(ctx, h, database, p.schedule)
				}}}
		}
		return err
	})
	return jobs, err
}

// check measures the load, decides, and calls the webhook unless that has accepted the decision.
func check(ctx context.Context, h ext.Host, database string, window time.Duration) error {
	asking, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	loads, incomplete := engine.MonitorOf(h).Loads(asking, max(window, minWindow))
	if len(loads) == 0 {
		return incomplete
	}
	var p *policy
	err := transact(ctx, h, database, func(s ext.Session) (err error) {
		if p, err = readPolicy(s); p == nil {
			return err
		}
		return p.update(s, loads, incomplete)
	})
	if err != nil || p == nil || p.webhook == "" || p.desired == p.notified {
		return err
	}
	// A call that fails may still have arrived, so the receiver's number is unknown until one succeeds.
	if err := p.saveNotified(ctx, h, database, 0); err != nil {
		return err
	}
	if err := p.post(ctx, h, len(loads)); err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok { // the URL may be a secret
			err = withURL.Err
		}
		return fmt.Errorf("could not call the scaling webhook: %w", err)
	}
	return p.saveNotified(ctx, h, database, p.desired)
}

func (p *policy) saveNotified(ctx context.Context, h ext.Host, database string, nodes int64) error {
	return transact(ctx, h, database, func(s ext.Session) error {
		return extsql.Exec(s, "UPDATE datapunk_scaling.policy SET notified_nodes = nullif($2, 0) WHERE id = $1", p.id, nodes)
	})
}

// record adds a measurement to the average of its period.
func record(s ext.Session, now time.Time, read, leader float64) error {
	if err := loadHistory.Expire(s, retention); err != nil {
		return err
	}
	return extsql.Exec(s, `INSERT INTO datapunk_scaling.history AS h VALUES ($1, $2, $3) ON CONFLICT (at) DO UPDATE SET samples = h.samples + 1,
			read_load = (h.read_load * h.samples + $2) / (h.samples + 1), leader_load = (h.leader_load * h.samples + $3) / (h.samples + 1)`,
		now.Truncate(period), read, leader)
}

// update records the loads and stores a new decision.
func (p *policy) update(s ext.Session, loads []engine.Load, incomplete error) error {
	now := s.Host().Now()
	read, leader := combine(loads)
	if incomplete == nil { // a partial sum would lower later forecasts
		if err := record(s, now, read, leader); err != nil {
			return err
		}
	}
	history, _, err := readHistory(s, now)
	if err != nil {
		return err
	}
	peak, err := p.peak(s.Context(), history, read)
	if err != nil {
		return err
	}
	p.desired, p.neededAt = cmp.Or(p.desired, int64(len(loads))), cmp.Or(p.neededAt, now) // a new policy starts from the present size
	advice := p.advice(peak, leader)
	if incomplete != nil {
		p.neededAt = now
		advice = fmt.Sprintf("The number is not lowered while a load is unknown: %v.", incomplete)
	}
	p.decide(now, peak)
	_, err = s.System(`UPDATE datapunk_scaling.policy SET desired_nodes = $2, needed_at = $3, checked_at = $4, read_load = $5, leader_load = $6,
		advice = nullif($7, '') WHERE id = $1`, p.id, p.desired, p.neededAt, now, round(read), round(leader), advice)
	return err
}

// post calls the webhook with the rights of the policy's owner.
func (p *policy) post(ctx context.Context, h ext.Host, nodes int) error {
	return httpsend.Webhook{URL: p.webhook, Role: p.owner, Timeout: callTimeout}.Post(ctx, h,
		map[string]any{"cluster": h.Setting("cluster_name"), "at": h.Now().UTC(), "nodes": nodes, "desired_nodes": p.desired})
}

var loadHistory = ext.History{Table: "datapunk_scaling.history", Order: "at"}
