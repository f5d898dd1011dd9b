package query

import (
	"encoding/json"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Limits bound a request.
type Limits struct {
	Depth, Cost int // graphql.max_depth and graphql.max_cost
	// FanOut, if not nil, is called before a request runs whose nesting multiplies rows.
	FanOut func() (stop func())
}

// execution is one run of a request.
type execution struct {
	*Request
	schema   *schema.Schema
	limits   Limits
	values   map[string]any  // of the variables
	optional map[string]bool // the variables of nullable types

	// What the request has used of its limits.
	selections, inputs, aliases, conditions, bytes int
	cost                                           float64
	exceeded, fansOut                              bool
	memory                                         api.Memory

	// The first error and the parameters of the current top-level field. After an error, results are meaningless.
	err        error
	parameters []any
}

func (x *execution) fail(format string, args ...any) {
	if x.err == nil {
		x.err = errorf(format, args...)
	}
}

// exceed fails the whole request.
func (x *execution) exceed(format string, args ...any) {
	x.exceeded = true
	x.fail(format, args...)
}

func (x *execution) spend(cost float64) bool {
	if x.cost += cost; x.limits.Cost > 0 && !(x.cost <= float64(x.limits.Cost)) { // also if it is NaN
		x.exceed("The request may return more values than graphql.max_cost (%d); ask for fewer with first, last or atMost", x.limits.Cost)
	}
	return x.err == nil
}

// step is a top-level field that is ready to run.
type step struct {
	output
	key        string
	parameters []any
}

// Run returns the JSON response. A failed request has no effect, and yields an error only if it was cancelled.
func (r *Request) Run(s ext.Session, schemas []string, limits Limits) (response []byte, err error) {
	space := s.Space()
	defer space.Close()
	x := &execution{Request: r, limits: limits, memory: api.Memory{Account: space.Memory}}
	err = s.Try(func() (err error) {
		if x.schema, err = schema.Load(s, schemas); err == nil {
			response, err = x.run(s)
		}
		return err
	})
	if err == nil || s.Context().Err() != nil || pgerr.Is(err, pgerr.QueryCanceled) {
		return response, err
	}
	if x.schema == nil {
		return Refusal(err), nil
	}
	return appendJSON(nil, object{{"data", nil}, errorList(err)}), nil
}

func (x *execution) run(s ext.Session) ([]byte, error) {
	root := &selection{result: x.schema.Query}
	if x.Mutates() {
		if root.result = x.schema.Mutation; root.result == nil {
			return nil, errorf("Unknown type Mutation")
		}
	}
	x.bindVariables()
	fields := x.collect(nil, x.operation.SelectionSet, root.result)
	if x.err != nil {
		return Refusal(x.err), nil
	}
	var steps []step
	var failures []error
	for _, f := range fields {
		switch next := x.prepare(f, root); {
		case x.err == nil:
			steps = append(steps, next)
		case x.exceeded || x.Mutates():
			return nil, x.err
		default:
			failures, x.err = append(failures, x.err), nil
		}
	}
	if x.fansOut && x.limits.FanOut != nil {
		defer x.limits.FanOut()()
	}
	var data object
	for _, next := range steps {
		value, err := x.execute(s, next)
		if err != nil {
			return nil, err
		}
		data = append(data, member{next.key, value})
	}
	return respond(data, failures)
}

func (x *execution) prepare(f *requested, root *selection) step {
	x.parameters = nil
	var out output
	switch s := x.bind(f, root, 1); {
	case x.err != nil || !x.spend(s.cost(1)):
	case s.typename != "":
		out = constant(s.typename)
	case s.Name == "__schema" || s.Name == "__type":
		out = constant(x.introspect(s, x.schemaProperty(s)))
	case s.Action >= schema.Insert:
		out = x.mutation(s)
	default:
		out = x.rootField(s)
		out.sql = "SELECT pg_catalog.to_jsonb(" + out.sql + ")"
	}
	return step{out, f.key, x.parameters}
}

func (x *execution) execute(s ext.Session, next step) (value any, err error) {
	if next.sql != "" {
		_, err = s.Run(ext.Query{SQL: next.sql, Args: next.parameters, Each: func(row ext.Row) error {
			if x.bytes += len(row.Text(0)); x.bytes > maxResponse {
				return errTooLarge
			} else if row[0] == nil {
				return nil
			}
			const copies = 3 // the text, its decoded values and the response
			if err := x.memory.Charge(copies * len(row.Text(0))); err != nil {
				return err
			}
			return decodeJSON([]byte(row.Text(0)), &value)
		}})
	}
	if err != nil {
		return nil, err
	}
	value = next.apply(value)
	return value, x.err
}

const errTooLarge = requestError("The response exceeds 64 MB")

func respond(data object, failures []error) ([]byte, error) {
	response := object{{"data", data}}
	if failures != nil {
		if response = append(response, errorList(failures...)); data == nil {
			response[0].value = nil
		}
	}
	if text := appendJSON(nil, response); len(text) <= maxResponse {
		return text, nil
	}
	return nil, errTooLarge
}

// Refusal returns the response for an error of Parse.
func Refusal(err error) []byte { return appendJSON(nil, object{errorList(err)}) }

func errorList(list ...error) member {
	return member{"errors", sliceutil.Map(list, func(err error) any {
		return object{{"message", strings.ReplaceAll(pgerr.Message(err), "\x00", "\ufffd")}}
	})}
}

// object is a JSON object in the order of the request. Its keys are GraphQL names, and need no escapes.
type object []member

type member struct {
	key   string
	value any
}

// appendJSON leaves out the values beyond maxResponse.
func appendJSON(out []byte, value any) []byte {
	if len(out) > maxResponse {
		return out
	}
	switch v := value.(type) {
	case object:
		out = append(out, '{')
		for i, m := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendJSON(append(out, `"`+m.key+`":`...), m.value)
		}
		return append(out, '}')
	case []any:
		out = append(out, '[')
		for i, element := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendJSON(out, element)
		}
		return append(out, ']')
	}
	text, _ := json.Marshal(value) // cannot fail for what was decoded from JSON
	return append(out, text...)
}
