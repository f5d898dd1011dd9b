package contract

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// check is a rule of freshness or quality, compiled to a query of one number and its bounds.
type check struct {
	kind, element, rule string
	query               string           // "" for the age of a table's last write
	relation            *relationPromise // of freshness
	bounds              []bound
}

type bound struct {
	text  string
	holds func(value float64) bool
}

var mustBeZero = []bound{{"0", func(v float64) bool { return v == 0 }}}

// subject is the relation or column that a rule is about.
type subject struct {
	relation *relationPromise
	column   string
}

func (s subject) table() string {
	return ext.QuoteName(s.relation.Schema) + "." + ext.QuoteName(s.relation.Name)
}

func (s subject) check(rule, query string, bounds []bound) check {
	element := s.relation.qualified()
	if s.column != "" {
		element += "." + format.QuoteIdent(s.column)
	}
	return check{kind: "quality", element: element, rule: rule, query: query, bounds: bounds}
}

func (s subject) count(condition string) string {
	return "SELECT pg_catalog.count(*) FROM " + s.table() + " WHERE " + condition
}

// duplicates counts the rows whose values in some columns an earlier row has too. As in a unique index, nulls are distinct.
func (s subject) duplicates(columns ...string) string {
	quoted := make([]string, len(columns))
	for i, c := range columns {
		quoted[i] = ext.QuoteName(c)
	}
	list := strings.Join(quoted, ", ")
	return fmt.Sprintf("SELECT coalesce(pg_catalog.sum(n - 1), 0) FROM (SELECT pg_catalog.count(*) FROM %s WHERE ROW(%s) IS NOT NULL GROUP BY %[2]s) d (n)", s.table(), list)
}

// compile returns the checks of a document.
func compile(c *contract, d *document) (checks []check, err error) {
	for i, o := range d.Schema {
		table := subject{relation: &c.Relations[i]}
		var key []string
		for _, p := range o.Properties {
			own, err := subject{table.relation, p.physical()}.propertyChecks(&p)
			if err != nil {
				return nil, err
			}
			if checks = append(checks, own...); p.PrimaryKey {
				key = append(key, p.physical())
			}
		}
		if key != nil {
			checks = append(checks, table.check("primaryKey", table.duplicates(key...), mustBeZero))
		}
		if checks, err = table.appendRules(checks, o.Quality); err != nil {
			return nil, err
		}
	}
	for _, p := range d.SLAProperties {
		if name := strings.ToLower(p.Property); name == "latency" || name == "ly" || name == "freshness" {
			if checks, err = appendFreshness(checks, c, d, p); err != nil {
				return nil, err
			}
		}
	}
	return checks, nil
}

// optionViolations are the conditions under which a column (%[1]s) violates one of logicalTypeOptions (%[2]s).
var optionViolations = map[string]string{
	"minimum": "%s < %s", "maximum": "%s > %s", "exclusiveMinimum": "%s <= %s", "exclusiveMaximum": "%s >= %s",
	"minLength": "pg_catalog.length(%s::pg_catalog.text) < %s", "maxLength": "pg_catalog.length(%s::pg_catalog.text) > %s",
	"minItems": "pg_catalog.cardinality(%s) < %s", "maxItems": "pg_catalog.cardinality(%s) > %s",
	"pattern": "%s::pg_catalog.text !~ %s", "multipleOf": "%s::numeric %% %s <> 0",
}

func (s subject) propertyChecks(p *property) (checks []check, err error) {
	column := ext.QuoteName(s.column)
	if p.Required || p.PrimaryKey {
		checks = append(checks, s.check("required", s.count(column+" IS NULL"), mustBeZero))
	}
	if p.Unique {
		checks = append(checks, s.check("unique", s.duplicates(s.column), mustBeZero))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Options)) {
		value := string(p.Options[name])
		switch violation := optionViolations[name]; {
		case name == "format" || name == "timezone" || name == "defaultTimezone": // these describe the values
		case violation == "" || strings.HasPrefix(name, "exclusive") && (value == "true" || value == "false"):
			return nil, pgerr.Unsupported("logicalTypeOptions " + name + ": " + value + " in a data contract")
		default:
			checks = append(checks, s.check(name+" "+value, s.count(fmt.Sprintf(violation, column, ext.QuoteLiteral(value))), mustBeZero))
		}
	}
	return s.appendRules(checks, p.Quality)
}

func (s subject) appendRules(checks []check, rules []rule) ([]check, error) {
	for _, r := range rules {
		metric := cmp.Or(r.Metric, r.Rule)
		if r.Type == "text" || r.Type == "" && metric == "" && r.Query == "" && r.bounds() == nil {
			continue
		}
		query, err := s.measure(&r, metric)
		if err != nil {
			return nil, err
		}
		name := cmp.Or(r.Name, metric, "sql")
		if len(r.bounds()) == 0 || r.MustBeBetween != nil && len(r.MustBeBetween) != 2 || r.MustNotBeBetween != nil && len(r.MustNotBeBetween) != 2 {
			return nil, invalid("The quality rule \"%s\" needs a comparison, such as mustBe: 0 or mustBeBetween: [1, 9].", name)
		}
		checks = append(checks, s.check(name, query, r.bounds()))
	}
	return checks, nil
}

// measure returns the query of a rule's metric.
func (s subject) measure(r *rule, metric string) (query string, err error) {
	column := ext.QuoteName(s.column)
	text := column + "::pg_catalog.text"
	switch args := r.Arguments; {
	case r.Type == "sql" || r.Type == "" && r.Query != "":
		return strings.NewReplacer("${object}", s.table(), "{object}", s.table(), "${property}", column, "{property}", column).Replace(r.Query), nil
	case r.Type != "" && r.Type != "library":
		return "", pgerr.Unsupported("a quality rule of type " + r.Type)
	case metric == "rowCount":
		query = s.count("true")
	case metric == "duplicateValues" && s.column != "":
		query = s.duplicates(s.column)
	case metric == "duplicateValues" && len(args.Properties) > 0:
		query = s.duplicates(args.Properties...)
	case !slices.Contains([]string{"duplicateValues", "nullValues", "missingValues", "invalidValues"}, metric):
		return "", pgerr.Unsupported("the quality metric \"" + metric + "\"")
	case s.column == "":
		return "", invalid("The metric %s needs a property.", metric)
	case metric == "nullValues":
		query = s.count(column + " IS NULL")
	case metric == "missingValues":
		missing := []string{column + " IS NULL"}
		if args.MissingValues == nil {
			missing = append(missing, text+" = ''")
		}
		for _, value := range args.MissingValues {
			if value != nil {
				missing = append(missing, text+" = "+ext.QuoteLiteral(string(*value)))
			}
		}
		query = s.count(strings.Join(missing, " OR "))
	default:
		var valid, literals []string
		for _, value := range args.ValidValues {
			literals = append(literals, ext.QuoteLiteral(string(value)))
		}
		if literals != nil {
			valid = append(valid, column+" IN ("+strings.Join(literals, ", ")+")")
		}
		if args.Pattern != "" {
			valid = append(valid, text+" ~ "+ext.QuoteLiteral(args.Pattern))
		}
		if valid == nil {
			return "", invalid("The metric invalidValues needs the argument validValues or pattern.")
		}
		query = s.count("NOT (" + strings.Join(valid, " AND ") + ")")
	}
	switch r.Unit {
	case "", "rows":
		return query, nil
	case "percent":
		return "SELECT 100.0 * (" + query + ") / greatest((" + s.count("true") + "), 1)", nil
	}
	return "", invalid("The unit of a metric must be rows or percent.")
}

func (r *rule) bounds() (list []bound) {
	add := func(words string, limit *float64, holds func(value, limit float64) bool) {
		if limit != nil {
			list = append(list, bound{words + number(*limit), func(v float64) bool { return holds(v, *limit) }})
		}
	}
	add("", r.MustBe, func(v, l float64) bool { return v == l })
	add("other than ", r.MustNotBe, func(v, l float64) bool { return v != l })
	add("greater than ", r.MustBeGreaterThan, func(v, l float64) bool { return v > l })
	add("at least ", r.MustBeGreaterOrEqualTo, func(v, l float64) bool { return v >= l })
	add("less than ", r.MustBeLessThan, func(v, l float64) bool { return v < l })
	add("at most ", r.MustBeLessOrEqualTo, func(v, l float64) bool { return v <= l })
	addRange := func(words string, ends []float64, inside bool) {
		if len(ends) == 2 {
			list = append(list, bound{words + number(ends[0]) + " and " + number(ends[1]), func(v float64) bool { return (ends[0] <= v && v <= ends[1]) == inside }})
		}
	}
	addRange("between ", r.MustBeBetween, true)
	addRange("not between ", r.MustNotBeBetween, false)
	return list
}

func number(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

var timeUnits = map[string]time.Duration{"s": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": 24 * time.Hour, "day": 24 * time.Hour, "w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
	"y": 365 * 24 * time.Hour, "yr": 365 * 24 * time.Hour, "year": 365 * 24 * time.Hour}

// appendFreshness adds the checks of an SLA on the age of data, in seconds. Its element is object.property or an object. Without one it
// is about all objects.
func appendFreshness(checks []check, c *contract, d *document, p slaProperty) ([]check, error) {
	unit := strings.ToLower(p.Unit)
	if len(unit) > 2 {
		unit = strings.TrimSuffix(unit, "s")
	}
	value, err := strconv.ParseFloat(string(p.Value), 64)
	if err != nil || !(value >= 0) || timeUnits[unit] == 0 {
		return nil, invalid("The SLA %s needs a number as its value, and a unit such as m, h or d.", p.Property)
	}
	limit := value * timeUnits[unit].Seconds()
	for element := range strings.SplitSeq(cmp.Or(p.Element, d.SLADefault), ",") {
		before := len(checks)
		for i, o := range d.Schema {
			s, found := o.subject(&c.Relations[i], strings.TrimSpace(element), len(d.Schema) == 1)
			if !found {
				continue
			}
			age := s.check(fmt.Sprintf("%s %s %s", p.Property, p.Value, p.Unit), "", []bound{{"at most " + number(limit), func(v float64) bool { return v <= limit }}})
			if age.kind, age.relation = "freshness", s.relation; s.column != "" {
				age.query = fmt.Sprintf("SELECT extract(epoch FROM pg_catalog.clock_timestamp()) - extract(epoch FROM pg_catalog.max(%s)::pg_catalog.timestamptz) FROM %s",
					ext.QuoteName(s.column), s.table())
			}
			checks = append(checks, age)
		}
		if len(checks) == before {
			return nil, invalid("The element \"%s\" of the SLA %s is not in the schema.", element, p.Property)
		}
	}
	return checks, nil
}

// subject resolves the element of an SLA within an object. The only object of a contract need not be named.
func (o *object) subject(r *relationPromise, element string, only bool) (s subject, found bool) {
	if element == "" || element == o.Name || element == o.physical() {
		return subject{relation: r}, true
	}
	for _, p := range o.Properties {
		for _, name := range []string{p.Name, p.physical()} {
			if element == o.Name+"."+name || element == o.physical()+"."+name || only && element == name {
				return subject{r, p.physical()}, true
			}
		}
	}
	return s, false
}
