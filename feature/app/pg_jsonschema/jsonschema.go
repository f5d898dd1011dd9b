// Package pgjsonschema is pg_jsonschema: validation of json and jsonb by JSON Schema, drafts 4 to 2020-12.
package pgjsonschema

import (
	"embed"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "pg_jsonschema", Files: files, Functions: function.Table{
		"matches_schema": function.Row(matches), "jsonschema_is_valid": function.Row(isValid), "jsonschema_validation_errors": function.Row(listErrors)}})
}

// validate checks row i. The call keeps its last schema compiled.
func validate(c *function.Call, args []*vector.Vector, i int) (_ *jsonschema.ValidationError, err error) {
	v, _ := c.State.(*validator)
	if text := args[0].String(i); v == nil || v.text != text {
		if v, err = newValidator(strings.Clone(text)); err != nil {
			return nil, err
		}
		c.State = v
	}
	return v.validate(string(format.AppendText(nil, c.Env.Format, args[1], args[1].Index(i))), c.Env.Interrupt)
}

func matches(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	violation, err := validate(c, args, i)
	vector.Of[bool](out)[i] = violation == nil
	return err
}

func isValid(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, err := Compile(args[0].String(i), nil, jsonschema.Draft2020, nil)
	if vector.Of[bool](out)[i] = err == nil; pgerr.Is(err, pgerr.InvalidParameterValue) {
		return nil
	}
	return err
}

func listErrors(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	violation, err := validate(c, args, i)
	messages := leaves(nil, violation)
	if pgerr.Is(err, pgerr.InvalidParameterValue) {
		messages, err = []string{pgerr.Of(err).Message}, nil
	}
	slices.Sort(messages)
	texts := vector.New(types.Text, len(messages))
	for k, message := range messages {
		texts.SetString(k, message)
	}
	out.SetBytes(i, array.FromVector(types.OIDText, texts, len(messages)))
	return err
}

func leaves(messages []string, e *jsonschema.ValidationError) []string {
	if e == nil {
		return messages
	}
	if len(e.Causes) == 0 {
		return append(messages, printable(e))
	}
	for _, cause := range e.Causes {
		messages = leaves(messages, cause)
	}
	return messages
}
