package mlflow

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

const defaultPage, maxPage = 1000, 50000

// search builds a query on an entity. All that a client supplies becomes a parameter.
type search struct {
	*entity
	conditions, sortKeys []string
	args                 []any
	err                  error // the first
}

func (s *search) parameter(value any) string {
	s.args = append(s.args, value)
	return fmt.Sprint("$", len(s.args))
}

func (s *search) fail(format string, args ...any) { s.err = cmp.Or(s.err, invalid(format, args...)) }

func (s *search) where(condition string) { s.conditions = append(s.conditions, condition) }

func (s *search) inView(view string) {
	switch view {
	case "", "ACTIVE_ONLY":
		s.where("lifecycle_stage = 'active'")
	case "DELETED_ONLY":
		s.where("lifecycle_stage = 'deleted'")
	case "ALL":
	default:
		s.fail("unknown view type %.40q", view)
	}
}

func (s *search) inExperiments(r *request) {
	ids := s.parameter("{"+strings.Trim(textutil.JSON(r.ExperimentIDs), "[]")+"}") + "::bigint[]"
	if slices.Contains(r.ExperimentIDs, 0) {
		ids += " || ARRAY(SELECT e.experiment_id FROM mlflow.experiments e WHERE e.name = " + s.parameter(r.defaultExperiment()) + ")"
	}
	s.where("experiment_id = ANY (" + ids + ")")
}

func (e *entity) searchAll(r *request) (object, error) { return (&search{entity: e}).run(r) }

func (s *search) run(r *request) (object, error) {
	s.addFilter(r.Filter)
	for _, key := range r.OrderBy {
		s.addSortKey(key)
	}
	if s.err != nil {
		return nil, s.err
	}
	from := fmt.Sprintf("%s t WHERE %s ORDER BY %s", s.table, cmp.Or(strings.Join(s.conditions, " AND "), "true"), strings.Join(append(s.sortKeys, s.order), ", "))
	return r.page(s.name+"s", defaultPage, s.json, from, s.args...)
}

// page responds with a part of a query's documents. A page token is an offset.
func (r *request) page(field string, defaultSize integer, document, from string, args ...any) (object, error) {
	size := min(cmp.Or(r.MaxResults, defaultSize), maxPage)
	if size < 0 || r.PageToken < 0 {
		return nil, invalid("max_results and page_token must not be negative")
	}
	list, err := r.documents(document, fmt.Sprintf("%s LIMIT %d OFFSET %d", from, size+1, r.PageToken), args...)
	if len(list) > int(size) {
		return object{field: list[:size], "next_page_token": fmt.Sprint(r.PageToken + size)}, err
	}
	return object{field: list}, err
}

func (r *request) documents(document, from string, args ...any) ([]json.RawMessage, error) {
	rows, err := r.query("SELECT jsonb_strip_nulls("+document+") FROM "+from, args...)
	list := make([]json.RawMessage, len(rows))
	for i, row := range rows {
		list[i] = json.RawMessage(row.Text(0))
	}
	return list, err
}
