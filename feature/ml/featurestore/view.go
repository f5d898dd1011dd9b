package featurestore

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const provider = "feature"

// layout is the label of a feature view (docs/format/features.md). It relies on the positions of columns, which a view never changes.
type layout struct {
	Entities int           `json:"entities"`
	Created  bool          `json:"created,omitempty"`
	TTL      time.Duration `json:"ttl_ns,omitempty"`
}

// view is a feature view.
type view struct {
	*desc.Relation
	catalog          catalog.Snapshot
	entity, features []desc.Column
	time             desc.Column
	created          string
	ttl              time.Duration
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func openView(c catalog.Snapshot, r *desc.Relation) (*view, error) {
	text, found := label.Of(c, provider, r.ID())
	if !found {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%q is not a feature view", r.Name)
	}
	return parseLabel(c, r, text)
}

func parseLabel(c catalog.Snapshot, r *desc.Relation, text string) (*view, error) {
	var l layout
	if json.Unmarshal([]byte(text), &l) != nil || l.Entities < 1 || l.Entities >= len(r.Columns) {
		return nil, invalid("invalid label for feature view %q", r.Name)
	}
	if l.TTL < 0 {
		return nil, invalid("ttl must not be negative")
	}
	v := &view{Relation: r, catalog: c, entity: r.Columns[:l.Entities], time: r.Columns[l.Entities], features: r.Columns[l.Entities+1:], ttl: l.TTL}
	if l.Created && len(v.features) > 0 {
		v.created, v.features = v.features[0].Name, v.features[1:]
	}
	if len(v.features) == 0 {
		return nil, invalid("feature view %q has no features", r.Name)
	}
	return v, checkTime(c, v.time)
}

func checkLabel(s ext.Session, on desc.ID, text *string) error {
	c, err := s.Catalog()
	if text == nil || err != nil {
		return err
	}
	r := c.Relation(on.OID)
	if r == nil || r.ID() != on || r.Kind != desc.ViewKind {
		return pgerr.New(pgerr.WrongObjectType, "only a view can be a feature view")
	}
	_, err = parseLabel(c, r, *text)
	return err
}

func baseType(c catalog.Snapshot, column desc.Column) *types.Type {
	return c.Type(column.Type).BaseType()
}

func checkTime(c catalog.Snapshot, column desc.Column) error {
	switch baseType(c, column).OID {
	case types.OIDTimestamptz, types.OIDTimestamp, types.OIDDate:
		return nil
	}
	return pgerr.Newf(pgerr.DatatypeMismatch, "time column %q must be of type timestamptz, timestamp or date", column.Name)
}

// newest returns a subquery for the newest row f that has the entity of the outer row s and meets a condition. The planner can
// turn this form into an as-of join.
func (v *view) newest(columns []string, condition string) string {
	for _, key := range v.entity {
		condition += fmt.Sprintf(" AND f.%s = s.%[1]s", ext.QuoteName(key.Name))
	}
	order := v.eventTime() + " DESC"
	if v.created != "" {
		order += ", f." + ext.QuoteName(v.created) + " DESC NULLS LAST"
	}
	return fmt.Sprintf("(SELECT %s FROM %s f WHERE %s ORDER BY %s LIMIT 1)",
		strings.Join(quoteAll("f.", columns), ", "), ext.QualifiedName(v.catalog, v.Relation), condition, order)
}

func (v *view) eventTime() string { return "f." + ext.QuoteName(v.time.Name) }

func listViews(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for id, text := range label.All(c, provider) {
		v, err := parseLabel(c, c.Relation(id.OID), text)
		if err != nil {
			return nil, err
		}
		rows = append(rows, ext.Row{v.OID, nameArray(v.entity), v.time.Name, ext.NullIf(v.created, ""), nameArray(v.features), ext.NullIf(v.ttl, 0)})
	}
	return rows, nil
}
