package json

import (
	"slices"
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
	"datapunk/types/vector"
)

// Query evaluates JSON_EXISTS, JSON_QUERY or JSON_VALUE for one goroutine.
type Query struct {
	node     *expr.JSON
	env      *function.Env
	runner   *jsonpath.Runner
	defaults [2]func() (*vector.Vector, error)
	value    vector.Vector // the result of one row
}

// NewQuery prepares a query function. defaults compute n.Defaults, and are called only when needed.
func NewQuery(env *function.Env, n *expr.JSON, defaults [2]func() (*vector.Vector, error)) *Query {
	return &Query{node: n, env: env, runner: NewRunner(env), defaults: defaults}
}

// NewRunner returns a path runner with the session's settings.
func NewRunner(env *function.Env) *jsonpath.Runner {
	r := runner(&function.Call{Env: env})
	r.ZoneNames = true
	return r
}

// hardError returns err unless it is caused by the data, so that ON ERROR may handle it.
func hardError(err error) error {
	if err != nil && slices.Contains([]string{"22", "23", "42"}, pgerr.Of(err).Code.Class()) && !pgerr.Is(err, pgerr.InsufficientPrivilege) {
		return nil
	}
	return err
}

// Input returns the document and the variables in row i of a query function's arguments. doc is nil if it or the path is null.
func (w Writer) Input(n *expr.JSON, args []*vector.Vector, i int) (doc []byte, o jsonpath.Options, err error) {
	if args[0].Null(i) || args[1].Null(i) {
		return nil, o, nil
	}
	o.Zoned, o.Silent = true, n.OnError != expr.JSONError
	if doc, err = w.parse(args[0], i); err != nil || len(n.Names) == 0 {
		return doc, o, err
	}
	o.Datetimes = map[string]*datetime.Moment{}
	var vars []jsonb.Pair
	for k, name := range slices.Backward(n.Names) { // the first of equal names wins
		v, convert := args[2+k], w.Value
		if n.Formatted[2+k] && !v.Null(i) {
			convert = w.parse
		}
		value, err := convert(v, i)
		if err != nil {
			return nil, o, err
		}
		vars, o.Datetimes[name] = append(vars, jsonb.Pair{Key: name, Value: value}), datetimeOf(v, i)
	}
	o.Vars = jsonb.NewObject(vars)
	return doc, o, nil
}

func (w Writer) parse(v *vector.Vector, i int) ([]byte, error) {
	if v.Type.Root() == types.JSONB {
		return v.Bytes(i), nil
	}
	text, err := documentText(v, i)
	if err != nil {
		return nil, err
	}
	return jsonb.ParseUntil(text, w.Env.Interrupt)
}

// datetimeOf returns a date or time as a path item, and nil for other values.
func datetimeOf(v *vector.Vector, i int) *datetime.Moment {
	if v.Null(i) {
		return nil
	}
	switch v.Type.Root().OID {
	case types.OIDDate:
		return &datetime.Moment{Kind: datetime.AsDate, Date: loop.At[datetime.Date](v, i)}
	case types.OIDTime:
		return &datetime.Moment{Kind: datetime.AsTime, Time: datetime.TimeTZ{Micros: int64(loop.At[datetime.Time](v, i))}}
	case types.OIDTimetz:
		return &datetime.Moment{Kind: datetime.AsTimeTZ, Time: loop.At[datetime.TimeTZ](v, i)}
	case types.OIDTimestamp:
		return &datetime.Moment{Kind: datetime.AsTimestamp, Stamp: loop.At[datetime.Timestamp](v, i)}
	case types.OIDTimestamptz:
		return &datetime.Moment{Kind: datetime.AsTimestampTZ, Stamp: loop.At[datetime.Timestamp](v, i)}
	}
	return nil
}

// Run applies a path to a document, which is nil for null. The result is in row 0 and valid until the next call.
func (q *Query) Run(doc []byte, path string, o jsonpath.Options) (*vector.Vector, error) {
	return &q.value, q.run(doc, path, o)
}

func (q *Query) run(doc []byte, path string, o jsonpath.Options) error {
	n := q.node
	if o.Silent = n.OnError != expr.JSONError; doc == nil {
		return q.recover(q.set(nil))
	}
	if n.Op == expr.JSONExists {
		switch found, ok, err := q.runner.Exists(path, doc, o); {
		case err != nil:
			return err
		case ok:
			return q.recover(q.set(jsonb.Bool(found)))
		}
		return q.onError()
	}
	switch items, ok, err := q.runner.Items(path, doc, o); {
	case err != nil:
		return err
	case !ok:
		return q.onError()
	case len(items) > 0 && n.Op == expr.JSONValue:
		return q.recover(q.setScalar(items))
	case len(items) > 0:
		return q.recover(q.setItems(items))
	case n.OnEmpty != expr.JSONError:
		return q.behave(n.OnEmpty, "ON EMPTY", q.defaults[0])
	case n.Column != "":
		return pgerr.Newf(pgerr.NoSqlJsonItem, "no SQL/JSON item found for specified path of column \"%s\"", n.Column)
	}
	return pgerr.New(pgerr.NoSqlJsonItem, "no SQL/JSON item found for specified path")
}

// recover applies ON ERROR to err.
func (q *Query) recover(err error) error {
	if err == nil || q.node.OnError == expr.JSONError || hardError(err) != nil {
		return err
	}
	return q.onError()
}

func (q *Query) onError() error { return q.behave(q.node.OnError, "ON ERROR", q.defaults[1]) }

var behaviorValues = map[expr.JSONBehavior][]byte{expr.JSONTrue: jsonb.TrueValue, expr.JSONFalse: jsonb.FalseValue,
	expr.JSONEmptyArray: jsonb.NewArray(nil), expr.JSONEmptyObject: jsonb.NewObject(nil)}

// behave sets the result that an ON EMPTY or ON ERROR clause specifies.
func (q *Query) behave(b expr.JSONBehavior, clause string, fallback func() (*vector.Vector, error)) error {
	value := behaviorValues[b]
	if b == expr.JSONDefault {
		switch v, err := fallback(); {
		case err != nil && pgerr.Of(err).DataType == q.node.T.Name: // a constraint of the RETURNING domain
			return cannotCoerce(err, b, clause)
		case err != nil:
			return err
		case v.Null(0):
		case v.Type == types.JSONB && q.node.T != types.JSONB:
			value = v.Bytes(0)
		default:
			q.reset().Set(0, v, 0)
			return nil
		}
	}
	return cannotCoerce(q.set(value), b, clause)
}

// cannotCoerce wraps an error, if any, from converting the value of a behavior.
func cannotCoerce(err error, b expr.JSONBehavior, clause string) error {
	if err != nil && hardError(err) == nil {
		return pgerr.Newf(pgerr.DatatypeMismatch, "could not coerce %s expression (%s) to the RETURNING type", clause, b).
			WithDetail("%s", pgerr.Of(err).Message)
	}
	return err
}

func (q *Query) mustReturn(code pgerr.Code, what string) *pgerr.Error {
	if q.node.Column != "" {
		return pgerr.Newf(code, "JSON path expression for column \"%s\" must return %s", q.node.Column, what)
	}
	return pgerr.Newf(code, "JSON path expression in %s must return %s", q.node.Op, what)
}

// setItems sets the result of JSON_QUERY.
func (q *Query) setItems(items []jsonpath.Item) error {
	switch {
	case len(items) == 1 && q.node.Wrapper != expr.UnconditionalWrapper:
		return q.set(items[0].JSON)
	case q.node.Wrapper == expr.NoWrapper:
		return q.mustReturn(pgerr.MoreThanOneSqlJsonItem, "single item when no wrapper is requested").
			WithHint("Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.")
	}
	elems := make([][]byte, len(items))
	for i, item := range items {
		elems[i] = item.JSON
	}
	return q.set(jsonb.NewArray(elems))
}

// setScalar sets the result of JSON_VALUE.
func (q *Query) setScalar(items []jsonpath.Item) error {
	value, m, t := items[0].JSON, items[0].Datetime, q.node.T.Root()
	var typed *vector.Vector
	switch kind := jsonb.KindOf(value); {
	case len(items) > 1:
		return q.mustReturn(pgerr.MoreThanOneSqlJsonItem, "single scalar item")
	case !jsonb.IsScalar(value):
		return q.mustReturn(pgerr.SqlJsonScalarRequired, "single scalar item")
	case kind == jsonb.Null:
		return q.set(nil)
	case t == types.JSON || t == types.JSONB:
		return q.set(value)
	case !q.node.Constrained && (kind == jsonb.True || kind == jsonb.False):
		typed = vector.Value(types.BoolType, kind == jsonb.True)
	case m == nil || m.Kind == datetime.AsTime || q.node.Constrained:
		text, _ := jsonb.AsText(nil, value)
		return q.setText(string(text))
	case m.Kind == datetime.AsDate:
		typed = vector.Value(types.Builtin(types.OIDDate), m.Date)
	case m.Kind == datetime.AsTimeTZ:
		typed = vector.Value(types.Builtin(types.OIDTimetz), m.Time)
	case m.Kind == datetime.AsTimestamp:
		typed = vector.Value(types.Builtin(types.OIDTimestamp), m.Stamp)
	default:
		typed = vector.Value(types.Builtin(types.OIDTimestamptz), m.Stamp)
	}
	return q.setText(string(format.AppendText(nil, q.env.Format, typed, 0)))
}

// set converts a jsonb, or nil for null, to the result type.
func (q *Query) set(value []byte) error {
	n, kind, fill := q.node, jsonb.KindOf(value), filler{env: q.env}
	switch {
	case value == nil:
		return fill.field(n.T, n.M, nil, q.reset(), 0)
	case n.OmitQuotes && kind == jsonb.String:
		return q.setText(jsonb.Text(value))
	case n.T == types.JSONB:
		q.reset().SetBytes(0, value)
		return nil
	case n.Op == expr.JSONExists && n.T.Root() == types.Int4:
		return q.setText(strconv.Itoa(int(kind - jsonb.False)))
	}
	text := string(jsonb.AppendText(nil, value))
	if n.OmitQuotes || !Structured(n.T) {
		return q.setText(text)
	}
	tree, err := jsonb.ParseTree(text, true)
	if err != nil {
		return err
	}
	if jsonb.IsScalar(value) {
		tree.Kind = jsonb.Number // a quoted string is no array or record literal: fail as for any scalar
	}
	return fill.field(n.T, n.M, tree, q.reset(), 0)
}

func (q *Query) setText(text string) error {
	return format.ParseText(q.env.Format, q.node.T, q.node.M, text, q.reset(), 0)
}

func (q *Query) reset() *vector.Vector {
	q.value.Init(q.node.T, 1)
	return &q.value
}
