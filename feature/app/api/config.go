package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

// Config is a database's configuration at one moment. It must not be changed.
type Config struct {
	Options
	// Schemas are the exposed schemas, the default first. They need not exist.
	Schemas []string
	// Hooks are the quoted calls that begin each transaction: those of pre_request and pgrst.db_pre_request.
	Hooks []string

	hookCopied   bool // see copyHook
	deprecations map[string]http.Header
	anonymous    types.OID
	tokenRoles   []types.OID
	keys         map[keyHash]key
	verifier     *verifier
	attached     *sync.Map // service → its configuration
}

// Options are those of datapunk.configure_api and datapunk.set_jwt_secret.
type Options struct {
	RequireKey      bool     `json:"require_key"`
	Origins         []string `json:"origins"`
	MaxRows         int64    `json:"max_rows"`
	Aggregates      bool     `json:"aggregates"`
	Plans           bool     `json:"plans"`
	ExtraSearchPath []string `json:"extra_search_path"`
	PreRequest      string   `json:"pre_request"` // a quoted call, or two that copyHook has joined
	Secret          string   `json:"jwt_secret"`
	Audience        string   `json:"jwt_audience"`
}

// Attached returns a service's own configuration, which lasts as long as c. The service calls InvalidateAtEnd when that changes.
func Attached[T any](c *Config, service string, load func() (T, error)) (T, error) {
	if value, found := c.attached.Load(service); found {
		return value.(T), nil
	}
	value, err := load()
	if err == nil {
		c.attached.Store(service, value)
	}
	return value, err
}

// AnnounceDeprecation adds the headers Deprecation (RFC 9745) and Sunset (RFC 8594) if a schema is deprecated.
func (c *Config) AnnounceDeprecation(h http.Header, schema string) {
	for name, values := range c.deprecations[schema] {
		h.Set(name, values[0])
	}
}

func loadOptions(s ext.Session) (Options, error) {
	o := Options{ExtraSearchPath: []string{"public"}}
	rows, err := systemIfInstalled(s, `SELECT coalesce(jsonb_object_agg(name, value), '{}') FROM datapunk_api.options
		WHERE name NOT LIKE 'issuer.%'`)
	if len(rows) > 0 {
		err = json.Unmarshal([]byte(rows[0].Text(0)), &o)
	}
	return o, err
}

// systemIfInstalled returns no rows in a database that lacks the extension's tables.
func systemIfInstalled(s ext.Session, sql string, args ...any) ([]ext.Row, error) {
	return ext.SystemIfInstalled(s, extension, sql, args...)
}

func (c *Config) load(s ext.Session) (err error) {
	if c.Options, err = loadOptions(s); err != nil {
		return err
	}
	if c.PreRequest != "" {
		c.Hooks = []string{c.PreRequest}
	}
	copied, err := s.System("SELECT 1 FROM datapunk_api.options WHERE name = $1", hookCopiedOption)
	if err != nil {
		return err
	}
	c.hookCopied, c.attached = len(copied) > 0, new(sync.Map)
	if c.verifier, err = loadVerifier(s, c.Options); err != nil {
		return err
	}
	if c.keys, err = loadKeys(s); err != nil {
		return err
	}
	if err := c.applyRevocations(s); err != nil {
		return err
	}
	roles, err := s.System("SELECT role::oid, anonymous FROM datapunk_api.roles")
	if err != nil {
		return err
	}
	for _, row := range roles {
		if c.tokenRoles = append(c.tokenRoles, types.OID(row.Int(0))); row.Bool(1) {
			c.anonymous = types.OID(row.Int(0))
		}
	}
	return c.loadSchemas(s)
}

func (c *Config) loadSchemas(s ext.Session) error {
	rows, err := schemaRows(s, nil)
	c.deprecations = map[string]http.Header{}
	for _, row := range rows {
		if row.Bool(1) {
			c.Schemas = append(c.Schemas, row.Text(0))
		}
		since, _ := row[3].(time.Time)
		if sunset, ok := row[4].(time.Time); ok {
			c.deprecations[row.Text(0)] = http.Header{"Deprecation": {fmt.Sprint("@", since.Unix())}, "Sunset": {sunset.Format(http.TimeFormat)}}
		}
	}
	return err
}

// InvalidateAtEnd discards the cached configurations when the session's transaction ends, before its client hears of that.
func InvalidateAtEnd(s ext.Session) {
	if s.Host() == nil { // a dry run
		return
	}
	g := gatewayOf(s.Host())
	s.State(extension, func() ext.SessionState { return &invalidator{gateway: g} }).(*invalidator).pending = true
	s.OnCommit(func() { g.generation.Add(1) }) // for a commit that becomes visible later
}

// invalidator is an ext.Participant.
type invalidator struct {
	gateway *gateway
	pending bool
}

func (*invalidator) Close()                          {}
func (*invalidator) PreCommit(context.Context) error { return nil }
func (*invalidator) PrePrepare() error               { return nil }
func (*invalidator) Release(context.Context, int)    {}
func (*invalidator) RollbackTo(context.Context, int) {}

func (i *invalidator) End(context.Context) {
	if i.pending {
		i.pending = false
		i.gateway.generation.Add(1)
	}
}
