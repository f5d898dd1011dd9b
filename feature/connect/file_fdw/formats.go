package file_fdw

import (
	"datapunk/ext"
	"datapunk/ext/filestore"
	ingest "datapunk/ingest/files"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// usesReader reports whether a table has a format other than PostgreSQL's. That of a URL is detected by default.
func usesReader(options fdw.Options) bool {
	name, given := options.Get("format")
	filename, _ := options.Get("filename")
	return ingest.CopyFormat(name) != nil || !given && ingest.Scheme(filename) != ""
}

func validateReader(env *function.Env, options fdw.Options) error {
	t, err := filestore.ParseTable(options)
	if err != nil {
		return err
	}
	return checkSource(env, fdw.Option{Name: "filename", Value: t.Pattern})
}

// checkSource checks that the current role may name a file, URL or program. Access to S3 is checked by each scan.
func checkSource(env *function.Env, o fdw.Option) error {
	scheme := ingest.Scheme(o.Value)
	if o.Name != "filename" || scheme == "" {
		return checkSourceRole(env.Names, o.Name)
	}
	s, err := ext.SessionOf(env)
	if err == nil && scheme != "s3" {
		_, err = s.Host().HTTPClient(s.User().OID)
	}
	return err
}

func scanReader(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	t, err := filestore.ParseTable(allOptions(r.Table))
	if err != nil {
		return nil, err
	}
	store, _, err := filestore.ForScan(env, r)
	if err != nil {
		return nil, err
	}
	return t.Scan(env, store, r)
}

func openStream(env *function.Env, r fdw.Request, name string) (*ingest.Stream, error) {
	store, _, err := filestore.ForScan(env, r)
	if err != nil {
		return nil, err
	}
	return ingest.OpenStream(store, name)
}
