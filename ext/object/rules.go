package object

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// Duration returns a condition for ext.ObjectRules.Valid: an interval column has a minimum, no months, and about the range of a time.Duration.
func Duration(column string, least time.Duration) string {
	return fmt.Sprintf("%[1]s BETWEEN '%[2]d ms' AND '110000 days' AND date_trunc('month', %[1]s) = '0' AND extract(day FROM %[1]s) BETWEEN 0 AND 110000",
		column, least.Milliseconds())
}

// Decode reads a JSON column, unless it is null.
func Decode(r ext.Record, column string, into any) error {
	if text, set := r[column]; set {
		if err := json.Unmarshal([]byte(text), into); err != nil {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for property \"%s\"", column).WithDetail("%v", err)
		}
	}
	return nil
}

// checked calls write, which stores the row, and enforces the rules of its table.
func (r row) checked(s ext.Session, write func(ext.Session) error) error {
	rule := r.Rules
	if rule.Check != nil {
		if err := rule.Check(s, r.values); err != nil {
			return err
		}
	}
	if err := write(s); err != nil || rule.Valid == nil {
		return err
	}
	st := statement{s: s, t: r.table}
	rows, err := st.run(safesql.Format("SELECT %s FROM %s WHERE %s", safesql.Join(safesql.Map(rule.Valid, safesql.Unchecked), ", "),
		r.sqlName(), st.matching(r.values, r.key()...)))
	if err != nil {
		return err
	} else if rows == nil {
		return r.kind.invalid("A row of %s has no key.", r.Name)
	} else if i := slices.Index(rows[0], any(false)); i >= 0 {
		return r.kind.invalid("A row of %s must satisfy %s.", r.Name, rule.Valid[i])
	}
	return nil
}

func (k *Kind) invalid(detail string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid definition of %s", indefinite(k.Name)).WithDetail(detail, args...)
}

// replaces reports whether two root rows differ in Rules.Fixed.
func (k *Kind) replaces(a, b ext.Record) bool {
	return slices.ContainsFunc(k.Root.Rules.Fixed, func(path string) bool { return Field(a, path) != Field(b, path) })
}
