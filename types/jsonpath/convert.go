package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types/datetime"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
)

// conversions maps the methods that convert an item to the maximum number of their arguments.
var conversions = map[string]int{"bigint": 0, "boolean": 0, "decimal": 2, "integer": 0, "number": 0, "string": 0,
	"date": 0, "time": 1, "time_tz": 1, "timestamp": 1, "timestamp_tz": 1}

// datetimeKinds maps the date and time methods to their result types.
var datetimeKinds = map[string]datetime.MomentKind{"date": datetime.AsDate, "time": datetime.AsTime, "time_tz": datetime.AsTimeTZ,
	"timestamp": datetime.AsTimestamp, "timestamp_tz": datetime.AsTimestampTZ}

// conversionTemplates are the formats of these methods: those of datetime(), and those with a zone abbreviation such as Z.
var conversionTemplates = slices.Concat(templates, []string{`yyyy-mm-dd"T"HH24:MI:SS.USTZ`, `yyyy-mm-dd"T"HH24:MI:SSTZ`,
	"yyyy-mm-dd HH24:MI:SS.USTZ", "yyyy-mm-dd HH24:MI:SSTZ", "HH24:MI:SS.USTZ", "HH24:MI:SSTZ"})

// conversion parses the argument list of a conversion method, starting at its parenthesis.
func (p *parser) conversion(word string) (*node, error) {
	n, signed := &node{kind: method, text: word}, word == "decimal"
	if err := p.advance(); err != nil {
		return nil, err
	}
	for more := conversions[word] > 0 && !p.is(")"); more; {
		sign := ""
		if signed && (p.is("-") || p.is("+")) {
			sign = strings.TrimPrefix(p.token.text, "+")
			if err := p.advance(); err != nil {
				return nil, err
			}
		}
		if p.token.kind != integer {
			return nil, p.fault()
		}
		n.args = append(n.args, sign+p.token.text)
		err := p.advance()
		if more = err == nil && signed && p.is(","); more {
			err = p.advance()
		}
		if err != nil {
			return nil, err
		}
	}
	if len(n.args) > conversions[word] {
		return nil, pgerr.New(pgerr.SyntaxError, "invalid input syntax for type jsonpath").
			WithDetail(".decimal() can only have an optional precision[,scale].")
	}
	return n, p.expect(")")
}

// convert applies a conversion method.
func (x *run) convert(n *node, v item) (item, error) {
	if to, ok := datetimeKinds[n.text]; ok {
		return x.toDatetime(n, v, to)
	}
	raw, _ := jsonb.AsText(nil, v.value())
	text, isBool, convertible := string(raw), v.is(jsonb.True) || v.is(jsonb.False), v.is(jsonb.Number) || v.is(jsonb.String)
	accepted := "string or numeric"
	switch {
	case n.text == "string":
		if convertible || isBool || v.moment != nil {
			return item{json: jsonb.NewString(text)}, nil
		}
		accepted = "boolean, string, numeric, or datetime"
	case n.text == "boolean":
		if convertible || isBool {
			return x.toBoolean(n, v, text)
		}
		accepted = "boolean, string, or numeric"
	case convertible && (n.text == "integer" || n.text == "bigint"):
		return x.toInteger(n, v, text)
	case convertible:
		return x.toDecimal(n, text)
	}
	return v, x.fault(pgerr.NonNumericSqlJsonItem, "jsonpath item method .%s() can only be applied to a %s value", n.text, accepted)
}

func (x *run) invalidArgument(n *node, text, typ string) error {
	return x.fault(pgerr.NonNumericSqlJsonItem, "argument \"%s\" of jsonpath item method .%s() is invalid for type %s", text, n.text, typ)
}

func (x *run) toBoolean(n *node, v item, text string) (item, error) {
	switch s := strings.ToLower(text); {
	case v.is(jsonb.Number):
		if i, err := strconv.ParseInt(s, 10, 32); err == nil {
			return item{json: jsonb.Bool(i != 0)}, nil
		}
	case s == "":
	case strings.HasPrefix("true", s), strings.HasPrefix("yes", s), s == "on", s == "1":
		return item{json: jsonb.TrueValue}, nil
	case strings.HasPrefix("false", s), strings.HasPrefix("no", s), s == "of", s == "off", s == "0":
		return item{json: jsonb.FalseValue}, nil
	}
	return v, x.invalidArgument(n, text, "boolean")
}

func (x *run) toInteger(n *node, v item, text string) (item, error) {
	i, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil && v.is(jsonb.Number) {
		i, err = jsonb.Num(v.json).Int64()
	} else if err != nil && (strings.ContainsAny(text, "xX") || !strings.ContainsAny(text, ".eE")) { // another base, or underscores
		if d, invalid := numeric.ParseInput(text); invalid == nil {
			i, err = d.Int64()
		}
	}
	if err != nil || n.text == "integer" && int64(int32(i)) != i {
		return v, x.invalidArgument(n, text, n.text)
	}
	return number(numeric.FromInt64(i)), nil
}

func (x *run) toDecimal(n *node, text string) (item, error) {
	d, err := numeric.ParseInput(text)
	switch {
	case err != nil:
		return item{}, x.invalidArgument(n, text, "numeric")
	case !d.IsFinite():
		return item{}, x.fault(pgerr.NonNumericSqlJsonItem, "NaN or Infinity is not allowed for jsonpath item method .%s()", n.text)
	case len(n.args) == 0:
		return number(d), nil
	}
	var mod [2]int64
	for i, arg := range n.args {
		name, low := [...]string{"precision", "scale"}[i], [...]int64{1, -1000}[i]
		if mod[i], err = strconv.ParseInt(arg, 10, 32); err != nil {
			return item{}, x.fault(pgerr.NonNumericSqlJsonItem, "%s of jsonpath item method .decimal() is out of range for type integer", name)
		}
		if mod[i] < low || mod[i] > 1000 {
			return item{}, pgerr.Newf(pgerr.InvalidParameterValue, "NUMERIC %s %d must be between %d and 1000", name, mod[i], low)
		}
	}
	if d, err = d.ApplyTypmod(int(mod[0]), int(mod[1])); err != nil {
		return item{}, x.invalidArgument(n, text, "numeric")
	}
	return number(d), nil
}

func (x *run) toDatetime(n *node, v item, to datetime.MomentKind) (item, error) {
	const code = pgerr.InvalidArgumentForSqlJsonDatetimeFunction
	if !v.is(jsonb.String) {
		return v, x.fault(code, "jsonpath item method .%s() can only be applied to a string", n.text)
	}
	precision := 6
	if len(n.args) > 0 {
		p, err := strconv.ParseInt(n.args[0], 10, 32)
		if err != nil {
			return v, x.fault(code, "time precision of jsonpath item method .%s() is out of range for type integer", n.text)
		}
		if p > 6 {
			x.warnPrecision(to, p)
		}
		precision = min(precision, int(p))
	}
	for _, t := range conversionTemplates {
		m, err := datetime.ReadMoment(jsonb.Text(v.json), t)
		if err != nil {
			continue
		}
		if isTime(m.Kind) && !isTime(to) || m.Kind == datetime.AsDate && isTime(to) || m.Kind == datetime.AsTimestamp && to == datetime.AsTimeTZ {
			break
		}
		if m.Kind != to {
			err = x.castDatetime(&m, to)
		}
		m.Kind, m.Stamp, m.Time.Micros = to, m.Stamp.Round(precision), int64(datetime.Time(m.Time.Micros).Round(precision))
		return item{moment: &m}, err
	}
	return v, x.fault(code, "%s format is not recognized: \"%s\"", n.text, jsonb.Text(v.json))
}

func (x *run) warnPrecision(kind datetime.MomentKind, precision int64) {
	name, zone := "TIMESTAMP", ""
	if isTime(kind) {
		name = "TIME"
	}
	if hasZone(kind) {
		zone = " WITH TIME ZONE"
	}
	if x.Notice != nil {
		e := pgerr.Newf(pgerr.InvalidParameterValue, "%s(%d)%s precision reduced to maximum allowed, 6", name, precision, zone)
		e.Severity = "WARNING"
		x.Notice(e)
	}
}

func isTime(k datetime.MomentKind) bool { return k == datetime.AsTime || k == datetime.AsTimeTZ }

func hasZone(k datetime.MomentKind) bool {
	return k == datetime.AsTimeTZ || k == datetime.AsTimestampTZ
}

// castDatetime sets the fields of m that another type uses.
func (x *run) castDatetime(m *datetime.Moment, to datetime.MomentKind) (err error) {
	if hasZone(m.Kind) != hasZone(to) && !x.Zoned {
		names := [...]string{"date", "time", "timetz", "timestamp", "timestamptz"}
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot convert value from %s to %s without time zone usage", names[m.Kind], names[to]).
			WithHint("Use *_tz() function for time zone support.")
	}
	zone, local, utc := datetime.UTC, m.Stamp, m.Stamp
	if x.Style != nil && x.Style.Zone != nil {
		zone = x.Style.Zone
	}
	switch m.Kind {
	case datetime.AsTime:
		m.Time = datetime.Time(m.Time.Micros).TimeTZ(x.Style)
		return nil
	case datetime.AsTimeTZ:
		m.Time.Zone = 0
		return nil
	case datetime.AsDate:
		local, err = m.Date.Timestamp()
	case datetime.AsTimestampTZ:
		local, err = utc.ToLocal(zone)
	}
	m.Stamp, m.Zone = local, 0
	if err == nil && to == datetime.AsTimestampTZ {
		utc, err = local.ToUTC(zone)
		m.Stamp = utc
	}
	if hasZone(to) {
		m.Zone = int32((utc - local) / 1e6)
	}
	const day = 86400e6
	clock := (local%day + day) % day
	m.Date, m.Time = datetime.Date((local-clock)/day), datetime.TimeTZ{Micros: int64(clock), Zone: m.Zone}
	return err
}
