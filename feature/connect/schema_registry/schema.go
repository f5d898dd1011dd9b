package registry

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// schema is a parsed schema of any type.
type schema interface {
	// canonical returns a form that is the same for texts that differ only in layout.
	canonical() []byte
	// reads returns why data of a writer's schema, which has the same type, cannot be read with this one.
	reads(writer schema) []problem
}

// document is a referenced schema.
type document struct{ name, text string }

// parsers are by schemaType. They get the referenced schemas with dependencies first.
var parsers = map[string]func(ctx context.Context, text string, references []document) (schema, error){
	"": parseAvro, "JSON": parseJSON, "PROTOBUF": parseProtobuf}

const (
	maxSchemaBytes = 1 << 20 // with all that it references
	maxReferences  = 200
	maxProblems    = 50
)

// problem is an incompatibility.
type problem struct {
	field, rule, message string
	version              int64
	direction            string
}

func describe(list []problem) []string {
	texts := []string{}
	for _, p := range list {
		texts = append(texts, fmt.Sprintf("%s at '%s': %s (%s, against version %d)", p.rule, p.field, p.message, p.direction, p.version))
	}
	return texts
}

// parse parses a schema. It normalizes its type, and replaces references to the latest version by its number.
func (s store) parse(e *entry) (schema, error) {
	if e.Type = strings.ToUpper(e.Type); e.Type == "AVRO" {
		e.Type = ""
	}
	if parsers[e.Type] == nil {
		return nil, fail(invalidSchema, "Schema type '%s' is none of AVRO, JSON and PROTOBUF.", e.Type)
	}
	var documents []document
	if err := s.resolve(e, &documents, map[string]bool{}, new(0)); err != nil {
		return nil, err
	}
	parsed, err := parsers[e.Type](s.ctx, e.Schema, documents)
	if err != nil {
		return nil, cmp.Or(context.Cause(s.ctx), fail(invalidSchema, "Invalid schema: %s", pgerr.Of(err).Message))
	}
	return parsed, nil
}

func (s store) resolve(e *entry, documents *[]document, seen map[string]bool, size *int) error {
	if *size += len(e.Schema); *size > maxSchemaBytes || max(len(seen), len(e.References)) > maxReferences {
		return fail(invalidSchema, "A schema can have at most %d references, and 1 MB with them.", maxReferences)
	}
	for i := range e.References {
		r := &e.References[i]
		target, err := s.version(r.Subject, strconv.FormatInt(r.Version, 10), e.Deleted)
		if _, missing := err.(*failure); missing || err == nil && target.Type != e.Type {
			return fail(invalidSchema, "Invalid reference '%s': subject '%s' has no version %d of this type.", r.Name, r.Subject, r.Version)
		} else if err != nil {
			return err
		}
		if r.Version = target.Version; seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		if err := s.resolve(&target, documents, seen, size); err != nil {
			return err
		}
		*documents = append(*documents, document{r.Name, target.Schema})
	}
	return nil
}

func fingerprintOf(e entry, parsed schema) string {
	references := slices.SortedFunc(slices.Values(e.References), func(a, b reference) int { return strings.Compare(a.Name, b.Name) })
	text, _ := json.Marshal([]any{e.Type, references, parsed.canonical()})
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// jsonText is a schema that is written in JSON.
type jsonText string

func (t jsonText) canonical() []byte {
	var value any
	d := json.NewDecoder(strings.NewReader(string(t)))
	if d.UseNumber(); d.Decode(&value) != nil {
		return []byte(t)
	}
	sorted, _ := json.Marshal(value)
	return sorted
}

// check compares a schema under its subject's compatibility level with one version, or if that is empty with those that the level names.
func (s store) check(e entry, version string) (found []problem, err error) {
	proposed, err := s.parse(&e)
	if err != nil {
		return nil, err
	}
	level, _, err := s.get(levelSetting, e.Subject)
	if err != nil {
		return nil, err
	}
	level, transitive := strings.CutSuffix(level, "_TRANSITIVE")
	versions := []any{version}
	if version == "" {
		versions, err = s.column("SELECT version::text FROM schema_registry.versions v WHERE subject = $1 AND NOT deleted ORDER BY v.version DESC", e.Subject)
	}
	for i := 0; i < len(versions) && (i == 0 || transitive) && found == nil && err == nil; i++ {
		found, err = s.compare(e, proposed, versions[i].(string), level)
	}
	return found[:min(len(found), maxProblems)], err
}

func (s store) compare(e entry, proposed schema, version, level string) (found []problem, err error) {
	old, err := s.version(e.Subject, version, false)
	if err != nil || level == "NONE" {
		return nil, err
	}
	if old.Type != e.Type {
		return []problem{{"", "SCHEMA_TYPE_CHANGED", "the subject has schemas of type " + cmp.Or(old.Type, "AVRO"), old.Version, level}}, nil
	}
	previous, err := s.parse(&old)
	if err != nil {
		return nil, err
	}
	add := func(direction string, reader, writer schema) {
		if level != direction && level != "FULL" {
			return
		}
		for _, p := range reader.reads(writer) {
			p.version, p.direction = old.Version, direction
			found = append(found, p)
		}
	}
	add("BACKWARD", proposed, previous)
	add("FORWARD", previous, proposed)
	return found, context.Cause(s.ctx) // an interrupted comparison is not reliable
}
