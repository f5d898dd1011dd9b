package mlflow

import (
	"encoding/json"
	"strconv"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

type object = map[string]any

// request has the parameters of all endpoints, and the session.
type request struct {
	session ext.Session
	metric  // its Key and Value are also those of a single tag or parameter

	Name, Description, Status, Stage, Alias, Source, Filter, Path string

	Version          integer
	Stages           []string
	Tags, Params     []pair
	Metrics          []metric
	Datasets, Models []object

	ExperimentID     integer           `json:"experiment_id"`
	ExperimentIDs    []integer         `json:"experiment_ids"`
	ExperimentName   string            `json:"experiment_name"`
	ArtifactLocation string            `json:"artifact_location"`
	NewName          string            `json:"new_name"`
	RunID            string            `json:"run_id"`
	RunUUID          string            `json:"run_uuid"`
	RunName          string            `json:"run_name"`
	RunLink          string            `json:"run_link"`
	StartTime        integer           `json:"start_time"`
	EndTime          integer           `json:"end_time"`
	MetricKey        string            `json:"metric_key"`
	ModelType        string            `json:"model_type"`
	SourceRunID      string            `json:"source_run_id"`
	ArchiveExisting  bool              `json:"archive_existing_versions"`
	MaxResults       integer           `json:"max_results"`
	PageToken        integer           `json:"page_token"`
	OrderBy          []json.RawMessage `json:"order_by"`
	ViewType         string            `json:"view_type"`
	RunViewType      string            `json:"run_view_type"`
}

type pair struct {
	Key   string `json:"key"`
	Value scalar `json:"value"`
}

// scalar is the text of a string or a number.
type scalar string

func (s *scalar) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(s))
	}
	return json.Unmarshal(text, (*json.Number)(s))
}

// integer may be quoted, as in the JSON form of Protocol Buffers.
type integer int64

func (i *integer) UnmarshalJSON(text []byte) error {
	var s scalar
	if err := s.UnmarshalJSON(text); err != nil || s == "" {
		return err
	}
	x, err := strconv.ParseInt(string(s), 10, 64)
	*i = integer(x)
	return err
}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func checkName(parameter, name string) error {
	const maxName = 500
	if name == "" || len(name) > maxName {
		return invalid("%s must have 1 to %d bytes", parameter, maxName)
	}
	return nil
}

// properties returns a list of pairs, and the request's own pair, as a JSON object.
func (r *request) properties(pairs []pair) (string, error) {
	if r.pair != (pair{}) {
		pairs = append(pairs, r.pair)
	}
	values := object{}
	for _, p := range pairs {
		if err := checkName("key", p.Key); err != nil {
			return "", err
		}
		values[p.Key] = p.Value
	}
	return textutil.JSON(values), nil
}

func (r *request) newID() (string, error) {
	rows, err := r.session.System("SELECT replace(gen_random_uuid()::text, '-', '')")
	if err != nil {
		return "", err
	}
	return rows[0].Text(0), nil
}

// query reads as the current role.
func (r *request) query(sql string, args ...any) (rows []ext.Row, err error) {
	const maxBytes = 64 << 20
	size := 0
	_, err = r.session.Run(ext.Query{SQL: sql, Args: args, Each: func(row ext.Row) error {
		if rows, size = append(rows, row), size+len(row.Text(0)); size > maxBytes {
			return pgerr.New(pgerr.ProgramLimitExceeded, "the response is too large").WithHint("Lower max_results.")
		}
		return nil
	}})
	return rows, err
}

// write runs a statement as the superuser.
func (r *request) write(sql string, args ...any) error {
	_, err := r.session.System(sql, args...)
	return err
}

// checkLimit fails if the number that a query returns exceeds a setting.
func (r *request) checkLimit(setting, sql string, args ...any) error {
	rows, err := r.session.System(sql, args...)
	if limit, _ := strconv.ParseInt(r.session.Setting(setting), 10, 64); err == nil && rows[0].Int(0) > limit {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the request would exceed %s (%d)", setting, limit).
			WithHint("Raise the setting, or delete objects and call mlflow.gc().")
	}
	return err
}
