package scaling

import (
	"net/url"
	"strconv"
	"time"

	"datapunk/ext"
)

// queryPolicy runs a query whose parameter is the installation, so that a copy of the database has no policy.
func queryPolicy(s ext.Session, sql string) ([]ext.Row, error) {
	if ok, err := ext.Installed(s, extension); !ok {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	return s.System(sql, here)
}

// readPolicy returns nil while scaling is off.
func readPolicy(s ext.Session) (*policy, error) {
	rows, err := queryPolicy(s, `SELECT id, owner, min_nodes, max_nodes, target_utilization, lead_time, scale_down_after, schedule, webhook,
		desired_nodes, notified_nodes, needed_at FROM datapunk_scaling.policy WHERE installation = $1`)
	if len(rows) == 0 {
		return nil, err
	}
	p := &policy{}
	return p, rows[0].Scan(&p.id, &p.owner, &p.minNodes, &p.maxNodes, &p.target, &p.leadTime, &p.scaleDownAfter, &p.schedule, &p.webhook,
		&p.desired, &p.notified, &p.neededAt)
}

// policyOf takes the arguments of enable_scaling.
func policyOf(r ext.Row) *policy {
	return &policy{minNodes: r.Int(0), maxNodes: r.Int(1), target: valueOr(r[2], 0.6), leadTime: valueOr(r[3], 30*time.Minute),
		scaleDownAfter: valueOr(r[4], 30*time.Minute), schedule: valueOr(r[5], time.Minute), webhook: r.Text(6)}
}

func (p *policy) validate(s ext.Session) error {
	voters, _ := strconv.ParseInt(s.Host().Setting("datapunk.voters"), 10, 64) // an integer setting
	switch {
	case p.minNodes < 1 || p.maxNodes < p.minNodes:
		return invalid("min_nodes must be between 1 and max_nodes")
	case p.minNodes < voters && s.Host().Monitor().Raft().Member:
		return invalid("min_nodes must be at least datapunk.voters, which is %d", voters)
	case !(p.target >= 0.01 && p.target <= 1):
		return invalid("target_utilization must be between 0.01 and 1")
	case p.leadTime < 0 || p.leadTime > day:
		return invalid("lead_time must be between 0 and 1 day")
	case p.scaleDownAfter <= 0:
		return invalid("scale_down_after must be greater than zero")
	case p.schedule < time.Second || p.schedule > period:
		return invalid("schedule must be between 1 second and 15 minutes")
	case p.webhook == "":
		return nil
	}
	if u, err := url.Parse(p.webhook); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return invalid("webhook must be an http or https URL")
	}
	_, err := s.Host().HTTPClient(s.User().OID)
	return err
}

// enable implements datapunk.enable_scaling. The last decision carries over to the new policy.
func enable(s ext.Session, args ext.Row) (any, error) {
	p := policyOf(args)
	if err := p.validate(s); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	_, err = s.System(`INSERT INTO datapunk_scaling.policy
			(installation, owner, min_nodes, max_nodes, target_utilization, lead_time, scale_down_after, schedule, webhook)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
		ON CONFLICT (single) DO UPDATE SET id = excluded.id, installation = $1, owner = $2, min_nodes = $3, max_nodes = $4,
			target_utilization = $5, lead_time = $6, scale_down_after = $7, schedule = $8, webhook = $9, notified_nodes = NULL`,
		here, s.User().OID, p.minNodes, p.maxNodes, p.target, p.leadTime, p.scaleDownAfter, p.schedule, p.webhook)
	return nil, err
}

// disable implements datapunk.disable_scaling.
func disable(s ext.Session, _ ext.Row) (any, error) {
	s.OnCommit(s.Host().Jobs().Reload)
	_, err := queryPolicy(s, "DELETE FROM datapunk_scaling.policy WHERE installation = $1")
	return nil, err
}

func statusRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	return queryPolicy(s, `SELECT desired_nodes, notified_nodes, checked_at, read_load, leader_load, advice, min_nodes, max_nodes,
		target_utilization, lead_time, scale_down_after FROM datapunk_scaling.policy WHERE installation = $1`)
}
