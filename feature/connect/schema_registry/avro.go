package registry

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/twmb/avro"
)

// avroSchema is compared by the schema resolution of Avro's specification, which stops at the first problem.
type avroSchema struct {
	jsonText
	parsed *avro.Schema
}

func parseAvro(_ context.Context, text string, references []document) (schema, error) {
	var names avro.SchemaCache
	for _, d := range references {
		if _, err := names.Parse(d.text, avro.WithLaxNames(checkAvroName)); err != nil {
			return nil, err
		}
	}
	parsed, err := names.Parse(text, avro.WithLaxNames(checkAvroName))
	return avroSchema{jsonText(text), parsed}, err
}

var avroName = regexp.MustCompile(`^[\pL_][\pL\p{Nd}_-]*$`)

// checkAvroName goes beyond the specification, since Java producers use all letters, and namespaces with hyphens.
func checkAvroName(name string) error {
	if !avroName.MatchString(name) {
		return fmt.Errorf("invalid name %q", name)
	}
	return nil
}

// avroRules maps words of the library's explanations to the rules of Avro's Java implementation.
var avroRules = [][2]string{{"symbol", "MISSING_ENUM_SYMBOLS"}, {"default", "READER_FIELD_MISSING_DEFAULT_VALUE"}, {"size", "FIXED_SIZE_MISMATCH"},
	{"branch", "MISSING_UNION_BRANCH"}, {"name", "NAME_MISMATCH"}}

func (s avroSchema) reads(writer schema) []problem {
	err := avro.CheckCompatibility(writer.(avroSchema).parsed, s.parsed)
	if err == nil {
		return nil
	}
	p := problem{rule: "TYPE_MISMATCH", message: err.Error()}
	if e, ok := errors.AsType[*avro.CompatibilityError](err); ok {
		p.field, p.message = e.Path, fmt.Sprintf("%s (reader: %s, writer: %s)", e.Detail, e.ReaderType, e.WriterType)
		for _, rule := range avroRules {
			if strings.Contains(e.Detail, rule[0]) {
				p.rule = rule[1]
				break
			}
		}
	}
	return []problem{p}
}
