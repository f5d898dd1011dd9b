// Package http_fdw is the extension http_fdw: foreign tables over JSON APIs, for queries and pipelines.
package http_fdw

import (
	"embed"
	"errors"
	"math"
	"net/http"
	"net/url"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/jsonpath"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "http_fdw", Files: files, Wrappers: map[string]ext.Wrapper{"http_fdw": wrapper{spec}}})
}

type wrapper struct{ *connector.Spec }

var spec = &connector.Spec{
	Server: connector.ServerOptions.With(connector.OAuthServerOptions).With(connector.Checks{"url": connector.HTTPURL, "headers": connector.StringObject,
		"retries": connector.Between(0, 20), "max_retry_wait": connector.Between(0, 3600)}),
	Mapping: connector.MappingOptions.With(connector.OAuthMappingOptions).With(connector.Checks{"token": nil, "headers": connector.StringObject}),
	Table: connector.Checks{"url": checkReference, "path": checkPath, "on_error": connector.OnError, "next": checkPath,
		"items_path": checkPath, "cursor_parameter": nil, "page_parameter": nil, "offset_parameter": nil,
		"max_pages": connector.Between(1, math.MaxInt32), "max_page_bytes": connector.Between(1, 256<<20)},
	Column: connector.ColumnOptions().With(connector.Checks{"parameter": nil, "optional": connector.Boolean}),
}

func checkPath(value string) error {
	if _, err := jsonpath.Parse(value); err != nil {
		return errors.New("must be a JSON path, such as $.items[*]")
	}
	return nil
}

func checkReference(value string) error {
	if u, err := url.Parse(value); err == nil && u.Scheme == "" && u.Host == "" {
		return nil
	}
	return connector.HTTPURL(value)
}

// withHeaders adds the validated option "headers", if it is set.
func withHeaders(header http.Header, options fdw.Options) http.Header {
	for name, value := range connector.Strings(connector.Text(options, "headers")) {
		header.Set(name, value)
	}
	return header
}

// tableURL returns the URL of the first page. A table's relative URL is appended to the server's.
func tableURL(t *fdw.Table) (*url.URL, error) {
	base, badBase := url.Parse(connector.Text(t.ServerOptions, "url"))
	u, bad := url.Parse(connector.Text(t.Options, "url"))
	if badBase != nil || bad != nil || !base.IsAbs() && !u.IsAbs() {
		return nil, connector.Invalid("foreign table \"%s\" or its server needs an absolute URL in option \"url\"", t.Name)
	}
	if !u.IsAbs() {
		if u.Path != "" {
			base = base.JoinPath(u.EscapedPath())
		}
		u, base.RawQuery = base, strings.Trim(base.RawQuery+"&"+u.RawQuery, "&")
	}
	u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20")
	return u, nil
}

// displayURL omits the query, which may contain a key.
func displayURL(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

func (wrapper) Explain(_ *function.Env, t *fdw.Table, _ bool) []fdw.Property {
	u, err := tableURL(t)
	if err != nil {
		return nil
	}
	return []fdw.Property{{Name: "Foreign URL", Value: displayURL(u)}}
}
