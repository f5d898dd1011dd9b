package pgjsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// The library recurses over documents, expands exponents, and compiles in time quadratic in the number of subschemas.
const (
	maxDepth       = 200
	maxExponent    = 10_000
	maxSchemaBytes = 1 << 20
	maxSubschemas  = 10_000
)

// decode parses a document within the limits, and counts its objects and booleans.
func decode(text string) (value any, objects int, err error) {
	const expansion = 50
	if err := budget.Check(int64(len(text)) * expansion); err != nil {
		return nil, 0, err
	}
	if value, err = jsonschema.UnmarshalJSON(strings.NewReader(text)); err != nil {
		return nil, 0, pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid JSON: %v", err)
	}
	if !within(value, maxDepth, &objects) {
		return nil, 0, pgerr.Newf(pgerr.ProgramLimitExceeded, "JSON Schema supports at most %d levels of nesting, and exponents up to %d", maxDepth, maxExponent)
	}
	return value, objects, nil
}

func within(value any, depth int, objects *int) bool {
	ok := depth > 0
	switch v := value.(type) {
	case map[string]any:
		*objects++
		for _, member := range v {
			ok = ok && within(member, depth-1, objects)
		}
	case []any:
		for _, element := range v {
			ok = ok && within(element, depth-1, objects)
		}
	case bool:
		*objects++
	case json.Number:
		if _, exponent, has := strings.Cut(strings.ToLower(string(v)), "e"); has {
			n, err := strconv.Atoi(exponent)
			ok = ok && err == nil && -maxExponent <= n && n <= maxExponent
		}
		ok = ok && len(v) <= maxExponent
	}
	return ok
}

// documents are the schemas that $ref may name. The library's default loader would read the server's files.
type documents map[string]string

func (d documents) Load(location string) (any, error) {
	location, _ = url.PathUnescape(location)
	found := ""
	for name := range d {
		if len(name) > len(found) && (location == name || strings.HasSuffix(location, "/"+strings.TrimLeft(name, "./"))) {
			found = name
		}
	}
	if found == "" {
		return nil, errors.New("references to other documents are not followed")
	}
	return decodeSchema(d[found])
}

func decodeSchema(text string) (any, error) {
	value, objects, err := decode(text)
	if len(text) > maxSchemaBytes || objects > maxSubschemas {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a JSON Schema can have at most 1 MB and %d objects", maxSubschemas)
	}
	return value, err
}

// Compile compiles a schema that may refer to others by name. draft applies if it has no $schema. interrupt ends long pattern matches.
func Compile(text string, others map[string]string, draft *jsonschema.Draft, interrupt func() error) (*jsonschema.Schema, error) {
	const location = "schema:///root"
	document, err := decodeSchema(text)
	if err != nil {
		return nil, err
	}
	c := jsonschema.NewCompiler()
	c.UseLoader(documents(others))
	c.UseRegexpEngine(func(text string) (jsonschema.Regexp, error) { return compilePattern(text, interrupt) })
	c.DefaultDraft(draft)
	if err := c.AddResource(location, document); err != nil {
		return nil, err
	}
	schema, err := c.Compile(location)
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid JSON Schema: %s", printable(err))
	}
	return schema, nil
}

func printable(err error) string { return strings.ReplaceAll(err.Error(), "\x00", `\u0000`) }

// validator is a schema whose validation can be cancelled. References can make that exponential, and the library has no hook for it, so
// every subschema gets a format check that counts steps.
type validator struct {
	text      string
	schema    *jsonschema.Schema
	steps     int
	interrupt func() error
}

// stopped unwinds a validation.
type stopped struct{ error }

func newValidator(text string) (*validator, error) {
	v := &validator{text: text}
	schema, err := Compile(text, nil, jsonschema.Draft2020, v.poll)
	if err != nil {
		return nil, err
	}
	v.schema = schema
	v.instrument(reflect.ValueOf(schema), map[*jsonschema.Schema]bool{})
	return v, nil
}

func (v *validator) instrument(x reflect.Value, seen map[*jsonschema.Schema]bool) {
	if !x.IsValid() || x.IsZero() || !x.CanInterface() {
		return
	}
	switch s := x.Interface().(type) {
	case *jsonschema.DynamicRef:
		v.instrument(reflect.ValueOf(s.Ref), seen)
	case *jsonschema.Schema:
		if seen[s] {
			return
		}
		seen[s], s.Format = true, v.counting(s.Format)
		for _, field := range reflect.ValueOf(s).Elem().Fields() {
			v.instrument(field, seen)
		}
	default:
		if x = reflect.ValueOf(s); x.Kind() == reflect.Map || x.Kind() == reflect.Slice {
			for _, element := range x.Seq2() {
				v.instrument(element, seen)
			}
		}
	}
}

func (v *validator) counting(own *jsonschema.Format) *jsonschema.Format {
	if own == nil {
		own = &jsonschema.Format{Validate: func(any) error { return nil }}
	}
	return &jsonschema.Format{Name: own.Name, Validate: func(value any) error {
		if v.steps--; v.steps < 0 {
			panic(stopped{pgerr.New(pgerr.StatementTooComplex, "the JSON Schema is too complex for this document")})
		}
		return cmp.Or(v.poll(), own.Validate(value))
	}}
}

// poll unwinds the validation if the statement is cancelled.
func (v *validator) poll() error {
	if err := v.interrupt(); err != nil {
		panic(stopped{err})
	}
	return nil
}

// validate returns how a document violates the schema, or nil.
func (v *validator) validate(text string, interrupt func() error) (violation *jsonschema.ValidationError, err error) {
	document, _, err := decode(text)
	if err != nil {
		return nil, err
	}
	defer func() {
		if p := recover(); p != nil {
			s, ours := p.(stopped)
			if err = s.error; !ours {
				panic(p)
			}
		}
	}()
	v.steps, v.interrupt = 200_000+10*len(text), interrupt
	if err = v.schema.Validate(document); errors.As(err, &violation) {
		return violation, nil
	}
	return nil, err
}
