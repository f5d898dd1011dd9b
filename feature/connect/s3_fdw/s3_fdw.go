// Package s3_fdw is the extension s3_fdw: foreign tables over objects, and the endpoints and keys for all s3:// URLs.
package s3_fdw

import (
	"cmp"
	"embed"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/ext/filestore"
	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: "s3_fdw", Files: scripts, Wrappers: map[string]ext.Wrapper{"s3_fdw": wrapper{}}})
}

type wrapper struct{}

var validOptions = map[fdw.Object][]string{
	fdw.OfServer:      {"endpoint", "region", "scope", "sts_endpoint", "url_style"},
	fdw.OfUserMapping: {"access_key_id", "credentials", "external_id", "role_arn", "secret_access_key", "session_token"},
}

func (wrapper) Validate(env *function.Env, object fdw.Object, options fdw.Options) (err error) {
	if object == fdw.OfTable {
		_, err = parseTable(options)
		return err
	}
	values := map[string]string{"url_style": "path", "scope": "s3://"}
	for _, o := range options {
		if values[o.Name] = o.Value; !slices.Contains(validOptions[object], o.Name) {
			return pgerr.Newf(pgerr.FdwInvalidOptionName, "invalid option \"%s\"", o.Name).
				WithHint("Valid options in this context are: %s", cmp.Or(strings.Join(validOptions[object], ", "), "none"))
		}
	}
	switch {
	case values["url_style"] != "path" && values["url_style"] != "vhost":
		return pgerr.New(pgerr.InvalidParameterValue, "option \"url_style\" must be path or vhost")
	case !strings.HasPrefix(values["scope"], "s3://"):
		return pgerr.New(pgerr.InvalidParameterValue, "option \"scope\" must begin with s3://")
	case (values["access_key_id"] == "") != (values["secret_access_key"] == ""):
		return pgerr.New(pgerr.InvalidParameterValue, "options \"access_key_id\" and \"secret_access_key\" must be given together")
	case values["role_arn"] == "" && values["external_id"] != "":
		return pgerr.New(pgerr.InvalidParameterValue, "option \"external_id\" needs option \"role_arn\"")
	case values["role_arn"] != "" && values["access_key_id"]+values["credentials"] == "":
		return pgerr.New(pgerr.InvalidParameterValue, "option \"role_arn\" needs option \"access_key_id\" or \"credentials\"")
	case values["credentials"] != "":
		return checkCredentials(env, values)
	case object == fdw.OfServer:
		if _, err = s3.ParseEndpoint(values["endpoint"]); err == nil && values["sts_endpoint"] != "" {
			if _, bad := s3.ParseEndpoint(values["sts_endpoint"]); bad != nil {
				return pgerr.New(pgerr.InvalidParameterValue, "option \"sts_endpoint\" must be a URL such as https://sts.eu-west-1.amazonaws.com")
			}
		}
	}
	return err
}

// checkCredentials keeps other roles from making or changing a mapping that has the node's own keys.
func checkCredentials(env *function.Env, values map[string]string) error {
	switch s, err := ext.SessionOf(env); {
	case err != nil:
		return err
	case !s.Superuser():
		return pgerr.New(pgerr.InsufficientPrivilege, "option \"credentials\" is superuser-only")
	case !slices.Contains(s3.Sources, values["credentials"]):
		return pgerr.Newf(pgerr.InvalidParameterValue, "option \"credentials\" must be one of %s", strings.Join(s3.Sources, ", "))
	case values["access_key_id"]+values["session_token"] != "":
		return pgerr.New(pgerr.InvalidParameterValue, "option \"credentials\" cannot be combined with keys")
	}
	return nil
}

func parseTable(options fdw.Options) (*filestore.Table, error) {
	t, err := filestore.ParseTable(options)
	if err == nil && files.Scheme(t.Pattern) != "s3" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "option \"filename\" must begin with s3://")
	}
	return t, err
}

// Estimate makes no request, since privileges are not checked yet.
func (wrapper) Estimate(_ *function.Env, t *fdw.Table) fdw.Estimate {
	return fdw.Estimate{Rows: cmp.Or(t.AnalyzedRows, 100_000), Startup: 20_000, PerRow: 0.05 * float64(1+len(t.Columns))}
}

func (wrapper) Analyze(*function.Env, *fdw.Table) (int64, bool, error) { return 0, true, nil }

func (wrapper) Explain(_ *function.Env, t *fdw.Table, _ bool) []fdw.Property {
	name, _ := t.Options.Get("filename")
	return []fdw.Property{{Name: "Foreign File", Value: files.Redacted(name)}}
}

func (wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	t, err := parseTable(r.Table.Options)
	if err != nil {
		return nil, err
	}
	store, host, err := filestore.ForScan(env, r)
	if err != nil {
		return nil, err
	}
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	database := s.Database().Name
	store.S3 = func(url string) (*s3.Endpoint, error) {
		return filestore.EndpointOf(host, database, r.Table.Server, r.User, url)
	}
	return t.Scan(env, store, r)
}
