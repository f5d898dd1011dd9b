package contract

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

type bound struct {
	text  string
	holds func(value float64) bool
}

var mustBeZero = []bound{{"0", func(v float64) bool { return v == 0 }}}

func (s subject) count(condition string) string {
	return "SELECT pg_catalog.count(*) FROM " + s.from + " WHERE " + condition
}

// duplicates counts the rows whose values in some columns an earlier row has too. As in a unique index, nulls are distinct.
func (s subject) duplicates(columns ...string) string {
	list := textutil.Commas(columns, ext.QuoteName)
	return fmt.Sprintf("SELECT coalesce(pg_catalog.sum(n - 1), 0) FROM (SELECT pg_catalog.count(*) FROM %s WHERE ROW(%s) IS NOT NULL GROUP BY %[2]s) d (n)", s.from, list)
}

// metricArguments are the arguments that each metric reads.
var metricArguments = map[string]string{"missingValues": "missingValues", "invalidValues": "validValues pattern", "duplicateValues": "properties"}

// ruleChecks returns the checks of the entries of quality.
func (s subject) ruleChecks(rules []rule) (checks []check) {
	for _, r := range rules {
		metric := cmp.Or(r.Metric, r.Rule)
		if r.Type == "text" || r.Type == "" && metric == "" && r.Query == "" && r.bounds() == nil {
			checks = append(checks, s.skip(cmp.Or(r.Name, "text"), "it is a description"))
			continue
		}
		name := cmp.Or(r.Name, metric, "sql")
		query, err := s.measure(&r, metric)
		if err == nil && (len(r.bounds()) == 0 || r.MustBeBetween != nil && len(r.MustBeBetween) != 2 || r.MustNotBeBetween != nil && len(r.MustNotBeBetween) != 2) {
			err = invalid("The quality rule \"%s\" needs a comparison, such as mustBe: 0 or mustBeBetween: [1, 9].", name)
		}
		if err != nil {
			checks = append(checks, s.refuse(name, err))
			continue
		}
		var arguments fields
		_ = json.Unmarshal(r.fields.get("arguments"), &arguments) // there may be none
		read := metricArguments[metric]
		if r.isSQL() || metric == "duplicateValues" && s.column != "" {
			read = ""
		}
		checks = append(checks, s.check(name, query, r.bounds()))
		checks = slices.Concat(checks, s.others(r.fields, ruleFields, name+" "), s.others(arguments, read, name+" argument "))
		if r.isSQL() && metric != "" || !r.isSQL() && r.Query != "" {
			checks = append(checks, s.skip(name, "it has both a metric and a query, of which its type selects one"))
		}
	}
	return checks
}

func (r *rule) isSQL() bool { return r.Type == "sql" || r.Type == "" && r.Query != "" }

// measure returns the query of a rule's metric.
func (s subject) measure(r *rule, metric string) (query string, err error) {
	column := ext.QuoteName(s.column)
	text := column + "::pg_catalog.text"
	switch args := r.Arguments; {
	case r.isSQL():
		return strings.NewReplacer("${object}", s.from, "{object}", s.from, "${property}", column, "{property}", column).Replace(r.Query), nil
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
		literals = sliceutil.Map(args.ValidValues, func(value scalar) string { return ext.QuoteLiteral(string(value)) })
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

// freshnessChecks returns the checks of an SLA on the age of data, in seconds. Its element is object.property or an object. Without one it
// is about all objects.
func (c *compiler) freshnessChecks(p slaProperty) (checks []check) {
	d := c.document
	unit := strings.ToLower(p.Unit)
	if len(unit) > 2 {
		unit = strings.TrimSuffix(unit, "s")
	}
	value, err := strconv.ParseFloat(string(p.Value), 64)
	if err != nil || !(value >= 0) || timeUnits[unit] == 0 {
		return []check{{err: invalid("The SLA %s needs a number as its value, and a unit such as m, h or d.", p.Property)}}
	}
	limit := value * timeUnits[unit].Seconds()
	for element := range strings.SplitSeq(cmp.Or(p.Element, d.SLADefault), ",") {
		before := len(checks)
		for i, o := range d.Schema {
			s, found := o.subject(c.table(i), strings.TrimSpace(element), len(d.Schema) == 1)
			if !found {
				continue
			}
			age := s.check(fmt.Sprintf("%s %s %s", p.Property, p.Value, p.Unit), "", []bound{{"at most " + number(limit), func(v float64) bool { return v <= limit }}})
			if age.kind, age.relation = "freshness", s.relation; s.column != "" {
				age.query = fmt.Sprintf("SELECT extract(epoch FROM pg_catalog.clock_timestamp()) - extract(epoch FROM pg_catalog.max(%s)::pg_catalog.timestamptz) FROM %s",
					ext.QuoteName(s.column), s.from)
			}
			checks = append(checks, age)
		}
		if len(checks) == before {
			return []check{{err: invalid("The element \"%s\" of the SLA %s is not in the schema.", element, p.Property)}}
		}
	}
	return checks
}

// subject resolves the element of an SLA within an object. The only object of a contract need not be named.
func (o *object) subject(table subject, element string, only bool) (s subject, found bool) {
	if element == "" || element == o.Name || element == o.physical() {
		return table, true
	}
	for _, p := range o.Properties {
		if o.refersTo(element, &p) || only && (element == p.Name || element == p.physical()) {
			return table.withColumn(p.physical()), true
		}
	}
	return s, false
}

// refersTo reports whether a reference is object.property, by logical or physical names.
func (o *object) refersTo(reference string, p *property) bool {
	return slices.ContainsFunc([]string{p.Name, p.physical()}, func(name string) bool {
		return reference == o.Name+"."+name || reference == o.physical()+"."+name
	})
}
