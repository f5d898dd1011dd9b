package sink

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// destination receives a sink's changes in order. After an error only close is called.
type destination interface {
	// send may buffer a bounded amount.
	send(*origin, *ext.Change) error
	// flush returns when all that was sent is acknowledged.
	flush() error
	close()
}

const withSchemas = "debezium-json-schema"

// open returns the sink's destination, which can be used until ctx ends, and fills in the defaults. It does not connect.
func (k *sink) open(ctx context.Context, s ext.Session) (destination, error) {
	u, err := url.Parse(k.url)
	if err != nil || u.User != nil {
		return nil, invalid("the URL is invalid, or has credentials").WithHint("Credentials belong in the user mapping of a server.")
	}
	formats, schedule := []string{"debezium-json", withSchemas}, 100*time.Millisecond
	if u.Scheme == "s3" {
		formats, schedule = []string{"parquet"}, 10*time.Second
	}
	if k.format, k.schedule = cmp.Or(k.format, formats[0]), cmp.Or(k.schedule, schedule); !slices.Contains(formats, k.format) {
		return nil, pgerr.Unsupported("format \"%s\" for this destination", k.format).WithHint("Available values: %s.", strings.Join(formats, ", "))
	}
	switch u.Scheme {
	case "kafka":
		return k.openKafka(ctx, s, u)
	case "http", "https":
		return k.openWebhook(ctx, s, u)
	case "s3":
		return k.openS3(ctx, s, u)
	}
	return nil, pgerr.Unsupported("a sink with the URL scheme \"%s\"", u.Scheme).WithHint("The schemes are kafka, http, https and s3.")
}

// foreignServer returns the sink's server of a wrapper. Without one, it returns a server of the current role that has only an address.
func (k *sink) foreignServer(s ext.Session, wrapper string, address fdw.Option) (*fdw.Server, error) {
	if k.server == "" {
		return &fdw.Server{Name: address.Value, Owner: s.User().OID, Options: fdw.Options{address}}, nil
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	server, ok := snapshot.Find(desc.Lookup{Class: desc.ClassForeignServer, Name: k.server}).(*desc.ForeignServer)
	if !ok {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "server \"%s\" does not exist", k.server)
	}
	if _, w := catalog.WrapperOf(snapshot, server.OID); w.Name != wrapper {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "server \"%s\" does not belong to %s", k.server, wrapper)
	}
	if may, _, err := s.Env().Names.Has(s.User().OID, "server", server.OID, 0, "USAGE"); !may {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for foreign server %s", k.server))
	}
	k.opened = fdw.DescribeServer(snapshot, server)
	return k.opened, nil
}

// checkServer restarts a sink whose server, user mapping or privilege has changed.
func (k *sink) checkServer(s ext.Session) error {
	snapshot, err := s.Catalog()
	if k.opened == nil || err != nil {
		return err
	}
	user := s.User().OID
	server, exists := snapshot.Get(desc.ClassForeignServer, k.opened.OID).(*desc.ForeignServer)
	if may, _, _ := s.Env().Names.Has(user, "server", k.opened.OID, 0, "USAGE"); !exists || !may ||
		!remote.SameOptions(k.opened, fdw.DescribeServer(snapshot, server), user) {
		return errChanged
	}
	return nil
}

func (k *sink) openS3(ctx context.Context, s ext.Session, u *url.URL) (destination, error) {
	if k.server != "" || u.Host == "" || u.RawQuery != "" {
		return nil, invalid("an S3 sink takes s3://BUCKET/PREFIX and no server").WithDetail("It uses the server that read_parquet would.")
	}
	return &parquetSink{style: s.Env().Format, put: func(name string, data []byte) error {
		store, err := s.Files(ctx)
		if err != nil {
			return err
		}
		upload, err := files.Create(store, strings.TrimSuffix(k.url, "/")+"/"+name)
		if err != nil {
			return err
		}
		defer upload.Close()
		if _, err := upload.Write(data); err != nil {
			return err
		}
		return upload.Commit()
	}}, nil
}
