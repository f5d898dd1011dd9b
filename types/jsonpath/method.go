package jsonpath

import (
	"math"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/types/datetime"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
)

// method is .size() and the others without an argument.
func (x *run) method(n *node, v item, out *[]item) (bool, error) {
	switch n.text {
	case "type":
		name := jsonb.TypeName(v.json)
		if v.moment != nil {
			name = v.moment.Kind.String()
		}
		return x.next(n, item{json: jsonb.NewString(name)}, out)
	case "size":
		size := 1
		if v.is(jsonb.Array) {
			size = jsonb.Len(v.json)
		} else if !x.lax {
			if x.loose {
				return false, nil
			}
			return false, x.fault(pgerr.SqlJsonArrayNotFound, "jsonpath item method .size() can only be applied to an array")
		}
		return x.next(n, number(numeric.FromInt64(int64(size))), out)
	case "double":
		return x.double(n, v, out)
	case "keyvalue":
		return x.keyvalue(n, v, out)
	}
	if _, ok := conversions[n.text]; ok {
		v, err := x.convert(n, v)
		if err != nil {
			return false, err
		}
		return x.next(n, v, out)
	}
	if !v.is(jsonb.Number) {
		return false, x.fault(pgerr.NonNumericSqlJsonItem, "jsonpath item method .%s() can only be applied to a numeric value", n.text)
	}
	d := jsonb.Num(v.json)
	switch n.text {
	case "abs":
		d = d.Abs()
	case "floor":
		d = d.Floor()
	case "ceiling":
		d = d.Ceil()
	}
	return x.next(n, number(d), out)
}

func (x *run) double(n *node, v item, out *[]item) (bool, error) {
	finite := func(f float64, err error) bool { return err == nil && !math.IsInf(f, 0) && !math.IsNaN(f) }
	switch {
	case v.is(jsonb.Number):
		if !finite(x.Float(jsonb.Num(v.json).String())) {
			return false, x.invalidDouble(n, v, "numeric argument of jsonpath item method .double() is out of range for type double precision")
		}
	case v.is(jsonb.String):
		f, err := x.Float(jsonb.Text(v.json))
		if !finite(f, err) {
			return false, x.invalidDouble(n, v, "string argument of jsonpath item method .double() is not a valid representation of a double precision number")
		}
		v = number(numeric.FromFloat64(f))
	default:
		return false, x.fault(pgerr.NonNumericSqlJsonItem, "jsonpath item method .double() can only be applied to a string or numeric value")
	}
	return x.next(n, v, out)
}

// invalidDouble returns the error for an item that is no finite double precision. message is that of PostgreSQL 15.
func (x *run) invalidDouble(n *node, v item, message string) error {
	if x.Style != nil && compat.JSONErrorDetails.In(x.Style.Level) {
		text, _ := jsonb.AsText(nil, v.json)
		if _, err := x.Float(string(text)); err != nil {
			return x.invalidArgument(n, string(text), "double precision")
		}
		message = "NaN or Infinity is not allowed for jsonpath item method .double()"
	}
	return x.fault(pgerr.NonNumericSqlJsonItem, "%s", message)
}

// keyvalue returns an object for each pair of an object.
func (x *run) keyvalue(n *node, v item, out *[]item) (found bool, err error) {
	if !v.is(jsonb.Object) {
		return false, x.fault(pgerr.SqlJsonObjectNotFound, "jsonpath item method .keyvalue() can only be applied to an object")
	}
	pairs := jsonb.Pairs(v.json)
	if len(pairs) == 0 || n.next == nil && out == nil {
		return len(pairs) > 0, nil
	}
	id := number(numeric.FromInt64(x.base.id*10000000000 + int64(jsonb.Place(x.base.value, v.json)))).json
	saved := x.base
	defer func() { x.base = saved }()
	for _, p := range pairs {
		o := jsonb.NewObject([]jsonb.Pair{{Key: "id", Value: id}, {Key: "key", Value: jsonb.NewString(p.Key)}, {Key: "value", Value: p.Value}})
		x.base = base{o, x.made}
		x.made++
		if found, err = x.next(n, item{json: o}, out); err != nil || found && out == nil {
			return found, err
		}
	}
	return found, nil
}

// templates are the forms that datetime() knows by itself.
var templates = func() []string {
	list := []string{"yyyy-mm-dd"}
	zoned := []string{"HH24:MI:SS.USTZH:TZM", "HH24:MI:SS.USTZH", "HH24:MI:SSTZH:TZM", "HH24:MI:SSTZH"}
	plain := []string{"HH24:MI:SS.US", "HH24:MI:SS"}
	list = append(append(list, zoned...), plain...)
	for _, times := range [][]string{zoned, plain} {
		for _, between := range []string{" ", `"T"`} {
			for _, t := range times {
				list = append(list, "yyyy-mm-dd"+between+t)
			}
		}
	}
	return list
}()

func (x *run) datetime(n *node, v item, out *[]item) (bool, error) {
	if !v.is(jsonb.String) {
		return false, x.fault(pgerr.InvalidArgumentForSqlJsonDatetimeFunction, "jsonpath item method .datetime() can only be applied to a string")
	}
	text := jsonb.Text(v.json)
	if n.left != nil {
		if err := datetime.CheckTemplate(n.left.text); err != nil {
			return false, err
		}
		m, err := datetime.ReadMoment(text, n.left.text)
		if err != nil {
			if x.Silent {
				err = errSilent
			}
			return false, err
		}
		return x.next(n, item{moment: &m}, out)
	}
	formats := templates
	if x.ZoneNames {
		formats = conversionTemplates
	}
	for _, t := range formats {
		if m, err := datetime.ReadMoment(text, t); err == nil {
			return x.next(n, item{moment: &m}, out)
		}
	}
	if x.Silent {
		return false, errSilent
	}
	return false, pgerr.Newf(pgerr.InvalidArgumentForSqlJsonDatetimeFunction, "datetime format is not recognized: \"%s\"", text).
		WithHint("Use a datetime template argument to specify the input data format.")
}
