package dbimport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// timescaleJob is a policy or a user's job. Its texts are empty where the source has a null.
type timescaleJob struct {
	ID, Name, Owner    string
	Routine, Check     string // quoted and qualified
	Hypertable         string // its id
	Every, Start, Next string // Next is empty unless it departs from the schedule
	Runtime, Retries   string
	RetryPeriod, Zone  string
	Scheduled, Fixed   bool
	Config             json.RawMessage
}

func (p *postgresImport) readTimescaleJobs() error {
	table, err := p.source.value("SELECT coalesce(to_regclass('_timescaledb_catalog.bgw_job'), to_regclass('_timescaledb_config.bgw_job'))")
	if err != nil {
		return err
	}
	// Lower ids belong to TimescaleDB's own upkeep. A job whose next start is infinite is paused.
	jobs, err := p.source.value(`SELECT coalesce(json_agg(json_build_object('ID', id::text, 'Name', regexp_replace(j.application_name, ' \[\d+\]$', ''),
			'Owner', j.owner::text, 'Routine', format('%I.%I', j.proc_schema, j.proc_name), 'Check', quote_ident(j.check_schema) || '.' || quote_ident(j.check_name),
			'Hypertable', hypertable_id::text, 'Every', j.schedule_interval, 'Start', CASE WHEN isfinite(j.initial_start) THEN j.initial_start END,
			'Next', CASE WHEN isfinite(next_start) AND next_start > CASE WHEN j.fixed_schedule
				THEN greatest(now(), j.initial_start) + j.schedule_interval ELSE now() END THEN next_start END,
			'Runtime', j.max_runtime, 'Retries', j.max_retries::text, 'RetryPeriod', j.retry_period, 'Zone', j.timezone,
			'Scheduled', j.scheduled AND next_start IS DISTINCT FROM 'infinity', 'Fixed', j.fixed_schedule, 'Config', j.config) ORDER BY id), '[]')
		FROM ` + table + ` j JOIN timescaledb_information.jobs ON job_id = id WHERE id >= 1000`)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(jobs), &p.timescale.jobs)
}

// policyKind tells how to add a policy. The keys of its configuration are named as the function's arguments are.
type policyKind struct {
	title, function string
	essential       []string // the keys without which it would do something else
}

var (
	policyRoutine = regexp.MustCompile(`^_timescaledb_(?:functions|internal)\.policy_(\w+)$`)
	integerAge    = regexp.MustCompile(`^"compress_after" => \d+$`)
	policyKinds   = map[string]policyKind{
		"retention":                    {"retention policy", "add_retention_policy", []string{"drop_after", "drop_created_before"}},
		"compression":                  {"compression policy", "add_compression_policy", []string{"compress_after", "compress_created_before"}},
		"refresh_continuous_aggregate": {"refresh policy", "add_continuous_aggregate_policy", []string{"start_offset", "end_offset"}},
		"reorder":                      {"reorder policy", "add_reorder_policy", []string{"index_name"}},
	}
)

// addTimescaleJobs is the last step before the commit, at which the jobs start.
func (p *postgresImport) addTimescaleJobs() error {
	if p.timescale == nil {
		return nil
	}
	err := p.target.exec("SET row_security = on") // a policy guards the table of jobs
	for _, j := range p.timescale.jobs {
		if h := p.timescale.byID[j.Hypertable]; err == nil && (h == nil || !p.excluded[h.visible()]) {
			err = p.withLogin(j.Owner, func() error { return p.addTimescaleJob(j, h) })
		}
	}
	return cmp.Or(err, p.target.exec("SET row_security = off"))
}

// withLogin lends a role the attribute without which it cannot get a job.
func (p *postgresImport) withLogin(role string, step func() error) error {
	lacks, err := p.target.value("SELECT 1 FROM pg_roles WHERE oid = to_regrole($1) AND NOT rolcanlogin", role)
	var refusal *pgconn.PgError
	if lacks != "" {
		refusal, err = p.target.attempt("ALTER ROLE " + role + " LOGIN")
	}
	if err != nil {
		return err
	} else if lacks == "" || refusal != nil {
		return step()
	}
	p.report.Changed("role "+role, "its jobs and policies fail until it has LOGIN")
	return inOrder(step, func() error { return p.target.exec("ALTER ROLE " + role + " NOLOGIN") })
}

func (p *postgresImport) addTimescaleJob(j timescaleJob, h *hypertable) error {
	t := p.timescale
	object, function := fmt.Sprintf("job %s (%s)", j.ID, j.Routine), t.schema+".add_job"
	args := []string{literal(j.Routine), "job_name => " + literal(j.Name)}
	var tuning []string // arguments that the target may lack
	if m := policyRoutine.FindStringSubmatch(j.Routine); m == nil {
		args = append(args, fmt.Sprint("fixed_schedule => ", j.Fixed))
		if string(j.Config) != "null" {
			args = append(args, "config => "+literal(string(j.Config)))
		}
	} else if kind, known := policyKinds[m[1]]; !known || h == nil {
		p.report.Omitted(object, "the target lacks this kind of policy")
		return nil
	} else {
		object, function = fmt.Sprintf("job %s (%s of %s)", j.ID, kind.title, h.visible()), t.schema+"."+kind.function
		var err error
		if args, tuning, err = kind.arguments(j.Config); err != nil {
			return fmt.Errorf("%s: %w", object, err)
		}
		if h.aggregate == nil && !h.hasNow && slices.ContainsFunc(args, integerAge.MatchString) {
			function = "_timescaledb_functions.import_default_policy"
		}
		args = slices.Insert(args, 0, literal(h.visible()))
	}
	args = append(args, "schedule_interval => "+literal(j.Every))
	if j.Start != "" {
		args = append(args, "initial_start => "+literal(j.Start))
	}
	if j.Zone != "" {
		args = append(args, "timezone => "+literal(j.Zone))
	}

	// The job keeps its id if that is free, and if the importing role may set the sequence.
	keepID := fmt.Sprintf("SELECT setval('_timescaledb_config.bgw_job_id_seq', %s, false) WHERE NOT EXISTS (SELECT FROM %s WHERE id >= %[1]s)", j.ID, jobsTable)
	add := func(args ...string) string {
		return "SET LOCAL ROLE " + j.Owner + "; SELECT " + function + "(" + strings.Join(args, ", ") + "); RESET ROLE"
	}
	for _, arg := range tuning {
		if refusal, err := p.target.attempt("SAVEPOINT trial; " + add(append(args, arg)...) + "; ROLLBACK TO trial"); err != nil {
			return err
		} else if refusal == nil {
			args = append(args, arg)
		} else {
			p.report.Changed(arg+" of "+object, "the job runs without this option")
		}
	}
	if _, err := p.target.attempt(keepID); err != nil {
		return err
	}
	if refusal, err := p.target.attempt(add(args...)); refusal != nil || err != nil {
		if refusal != nil {
			p.report.Omitted(object, refusal.Message)
		}
		return err
	}
	id, err := p.target.value("SELECT currval('_timescaledb_config.bgw_job_id_seq')")
	if err != nil {
		return err
	} else if id != j.ID {
		p.report.Changed(object, "it has the id "+id+" in the target")
	}
	return p.alterTimescaleJob(j, id, object, !policyRoutine.MatchString(j.Routine))
}

// arguments returns the named arguments for a policy's configuration.
func (k policyKind) arguments(config json.RawMessage) (essential, tuning []string, _ error) {
	var values map[string]json.RawMessage
	err := json.Unmarshal(config, &values)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		value, text := string(values[key]), ""
		if json.Unmarshal(values[key], &text) == nil && value != "null" {
			value = literal(text)
		} else if strings.ContainsAny(value, "[{") {
			value = literal(value)
		}
		switch arg := `"` + strings.ReplaceAll(key, `"`, `""`) + `" => ` + value; {
		case key == "hypertable_id" || key == "mat_hypertable_id":
		case !slices.Contains(k.essential, key):
			tuning = append(tuning, arg)
		case text != "" && key != "index_name":
			essential = append(essential, arg+"::interval")
		default:
			essential = append(essential, arg)
		}
	}
	return essential, tuning, err
}

func (p *postgresImport) alterTimescaleJob(j timescaleJob, id, object string, byUser bool) error {
	alter := func(args ...string) string { return p.timescale.call("alter_job", slices.Insert(args, 0, id)...) }
	err := p.target.exec(alter(fmt.Sprint("scheduled => ", j.Scheduled))) // a paused job must not arrive without this
	options := []string{"max_runtime => " + literal(j.Runtime), "max_retries => " + j.Retries, "retry_period => " + literal(j.RetryPeriod),
		fmt.Sprint("fixed_schedule => ", j.Fixed)}
	if j.Next != "" {
		options = append(options, "next_start => "+literal(j.Next))
	}
	if byUser && j.Check != "" {
		options = append(options, "check_config => "+literal(j.Check))
	}
	for i := 0; err == nil && i < len(options); i++ {
		err = p.optional(options[i]+" of "+object, alter(options[i]))
	}
	return err
}
