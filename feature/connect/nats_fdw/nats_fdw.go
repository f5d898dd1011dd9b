// Package nats_fdw is the extension nats_fdw: foreign tables over NATS subjects and JetStream streams, for queries and pipelines.
package nats_fdw

import (
	"embed"
	"errors"
	"strings"
	"unicode"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "nats_fdw", Files: files, Wrappers: map[string]ext.Wrapper{"nats_fdw": wrapper{spec}}})
}

type wrapper struct{ *connector.Spec }

var spec = &connector.Spec{
	Server:   connector.ServerOptions.With(connector.Checks{"servers": connector.Addresses, "ssl": connector.Boolean}),
	Mapping:  connector.MappingOptions.With(connector.Checks{"token": nil, "jwt": nil, "seed": nil}),
	Table:    connector.PayloadOptions().With(connector.Checks{"stream": checkStream, "subject": checkSubject}),
	Column:   connector.ColumnOptions("subject", "sequence", "timestamp", "headers"),
	Required: []string{"servers"},
}

func checkSubject(value string) error {
	if strings.Contains("."+value+".", "..") || strings.Contains("."+value, ".>.") || strings.ContainsFunc(value, unicode.IsSpace) {
		return errors.New("must not contain white space, an empty token, or a token after >")
	}
	return nil
}

func checkStream(value string) error {
	if strings.ContainsAny(value, `.*>/\`) {
		return errors.New("must not contain dots, slashes or wildcards")
	}
	return checkSubject(value)
}

func (wrapper) Explain(_ *function.Env, t *fdw.Table, _ bool) []fdw.Property {
	return []fdw.Property{{Name: "NATS Stream", Value: connector.Text(t.Options, "stream")}}
}

func (wrapper) Scan(env *function.Env, request fdw.Request) (fdw.Rows, error) {
	if connector.Text(request.Table.Options, "stream") == "" {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "foreign table \"%s\" has no stored messages", request.Table.Name).
			WithHint("Name a JetStream stream in option \"stream\", or read the subject with a pipeline.")
	}
	c, err := connect(env, request.Table, request.User)
	if err != nil {
		return nil, err
	}
	r := &reader{client: c}
	state, err := r.state(env.Context)
	if err != nil {
		r.Close()
		return nil, err
	}
	bounds := connector.Bounds(env, request, "sequence")
	r.at.sequence, r.end.sequence = max(bounds.Low, state.First, 1)-1, min(bounds.High, state.Last)
	return connector.Rows(env, request, r), nil
}

func (wrapper) Stream(env *function.Env, request fdw.StreamRequest) (s fdw.Stream, err error) {
	c, err := connect(env, request.Table, request.User)
	if err != nil {
		return nil, err
	}
	if c.stream == "" {
		s, err = subscribe(c)
	} else {
		s, err = follow(env.Context, c, request.Position)
	}
	if err != nil {
		c.Close()
	}
	return s, c.Error(env.Context, err)
}

// DropStream has nothing to do, since all consumers are ephemeral.
func (wrapper) DropStream(*function.Env, fdw.StreamRequest) error { return nil }

func (wrapper) Pushdown() (conditions, limit bool) { return true, false }

func (wrapper) ExplainScan(_ *function.Env, r fdw.Request) []fdw.Property {
	return connector.ExplainBounds(r, "sequence")
}
