package kafka_fdw

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

const (
	maxSchemas     = 256 // cached, or referenced by one schema
	maxSchemaBytes = 4 << 20
)

// schemaTypes maps formats to the registry's names for them.
var schemaTypes = map[string]string{"avro": "AVRO", "json_schema": "JSON", "protobuf": "PROTOBUF"}

// codec is a compiled schema.
type codec interface {
	toJSON(payload []byte) ([]byte, error)
	// columns returns column definitions for the top-level fields, or nil if they are not fixed.
	columns() []string
}

// jsonCodec does not validate: that is the producer's job.
type jsonCodec struct{}

func (jsonCodec) toJSON(payload []byte) ([]byte, error) { return payload, nil }
func (jsonCodec) columns() []string                     { return nil }

// schema is a schema as the registry returns it.
type schema struct {
	Schema, SchemaType string
	References         []struct {
		Name, Subject string
		Version       int
	}
	ErrorCode int `json:"error_code"`

	name string // by which another schema refers to it
}

// registry is a client of a Confluent-compatible schema registry.
type registry struct {
	connector.HTTP
	url, format string
	codecs      map[uint32]codec
}

// newRegistry returns nil if the format, of the table's keys or values, has no schemas.
func newRegistry(remote *connector.Remote, t *fdw.Table, format string) (*registry, error) {
	table := t.Options
	ofServer, ofTable := connector.Text(remote.Server.Options, "registry"), connector.Text(table, "registry")
	r := &registry{url: strings.TrimRight(cmp.Or(ofTable, ofServer), "/"), format: format, codecs: map[uint32]codec{}}
	r.Remote, r.MaxBytes = remote, maxSchemaBytes
	r.Origin = connector.TrustedURL(t, "registry")
	r.Secret = connector.BasicAuth(connector.Text(remote.Mapping, "registry_username"), connector.Text(remote.Mapping, "registry_password"))
	switch {
	case schemaTypes[connector.Text(table, "format")]+schemaTypes[connector.Text(table, "key_format")] == "" && ofTable != "":
		return nil, connector.Invalid("option \"registry\" needs format avro, json_schema or protobuf")
	case schemaTypes[r.format] == "":
		return nil, nil
	case r.url == "":
		return nil, connector.Invalid("format %s needs option \"registry\"", r.format)
	case len(r.Secret) > 0 && !r.Origin.IsAbs():
		return nil, connector.Invalid("credentials for a registry need option \"registry\" on server \"%s\"", remote.Server.Name)
	}
	return r, nil
}

// get returns nil if the registry itself answers that it lacks the subject or schema.
func (r *registry) get(ctx context.Context, path string) (*schema, error) {
	const noSubject, noSchema = 40401, 40403
	response, body, err := r.Get(ctx, r.url+path)
	if err != nil {
		return nil, pgerr.Of(err).WithWhere("schema registry %s", r.url)
	}
	var s schema
	if err = json.Unmarshal(body, &s); s.ErrorCode == noSubject || s.ErrorCode == noSchema {
		return nil, nil
	}
	if err != nil || response.StatusCode != http.StatusOK || s.Schema == "" {
		return nil, pgerr.Newf(pgerr.FdwError, "schema registry %s returned no schema for %s: HTTP status %d", r.url, path, response.StatusCode)
	}
	return &s, nil
}

// resolve returns a schema after all that it refers to.
func (r *registry) resolve(ctx context.Context, s *schema, seen map[string]bool) (all []*schema, err error) {
	for _, reference := range s.References {
		if seen[reference.Name] {
			continue
		}
		if seen[reference.Name] = true; len(seen) > maxSchemas {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a schema can have at most %d references", maxSchemas)
		}
		found, err := r.get(ctx, fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(reference.Subject), reference.Version))
		if found == nil {
			return nil, cmp.Or[error](err, pgerr.Newf(pgerr.FdwError, "schema registry %s lacks subject %q", r.url, reference.Subject))
		}
		found.name = reference.Name
		more, err := r.resolve(ctx, found, seen)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return append(all, s), nil
}

// load returns nil if the registry has no schema of the table's format at a path.
func (r *registry) load(ctx context.Context, path string) (c codec, err error) {
	s, err := r.get(ctx, path)
	if s == nil || cmp.Or(s.SchemaType, "AVRO") != schemaTypes[r.format] {
		return nil, err
	}
	if r.format == "json_schema" {
		return jsonCodec{}, nil
	}
	all, err := r.resolve(ctx, s, map[string]bool{})
	if err != nil {
		return nil, err
	}
	if r.format == "avro" {
		c, err = compileAvro(all)
	} else {
		c, err = compileProtobuf(ctx, all)
	}
	if err != nil {
		return nil, pgerr.Newf(pgerr.FdwError, "could not compile schema %s%s: %v", r.url, path, err)
	}
	return c, nil
}

// connectSchema returns the schema of the message that toJSON has just decoded, if it is in Avro.
func (r *registry) connectSchema(message []byte) *connectSchema {
	c, _ := r.codecs[binary.BigEndian.Uint32(message[1:])].(avroCodec)
	return c.connect
}

// toJSON decodes a message that starts with a zero byte and a schema ID. invalid is a fault of the message, and err one of the registry.
func (r *registry) toJSON(ctx context.Context, message []byte) (text []byte, invalid *pgerr.Error, err error) {
	if len(message) < 5 || message[0] != 0 {
		return nil, pgerr.New(pgerr.InvalidBinaryRepresentation, "message does not start with a schema ID"), nil
	}
	id := binary.BigEndian.Uint32(message[1:])
	c := r.codecs[id]
	if c == nil && int32(id) > 0 {
		if c, err = r.load(ctx, fmt.Sprint("/schemas/ids/", id)); err != nil {
			return nil, nil, err
		}
		if len(r.codecs) >= maxSchemas {
			clear(r.codecs)
		}
		r.codecs[id] = c
	}
	if c == nil {
		return nil, pgerr.Newf(pgerr.InvalidBinaryRepresentation, "the registry has no %s schema with ID %d", r.format, id), nil
	}
	if text, err = c.toJSON(message[5:]); err != nil {
		return nil, pgerr.Newf(pgerr.InvalidBinaryRepresentation, "message does not match schema %d: %v", id, err), nil
	}
	return text, nil, nil
}
