package kafka_fdw

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

var metadataColumns = []string{"_partition int4 OPTIONS (metadata 'partition')", "_offset int8 OPTIONS (metadata 'offset')",
	"_timestamp timestamptz OPTIONS (metadata 'timestamp')", "_key bytea OPTIONS (metadata 'key')"}

// Import makes a table of each topic. Kafka has no namespaces, so the remote schema may have any name.
func (wrapper) Import(env *function.Env, r fdw.ImportRequest) (statements []string, err error) {
	if err := (connector.Checks{"format": spec.Table["format"], "registry": connector.HTTPURL}).Validate(r.Options); err != nil {
		return nil, err
	}
	client, err := NewClient(env, r.Server, r.User)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	schemas, err := newRegistry(client.Remote, &fdw.Table{Server: r.Server, Owner: r.User, Options: r.Options}, connector.Text(r.Options, "format"))
	if err != nil {
		return nil, err
	}
	var cluster *kmsg.MetadataResponse
	if err := client.Remote.Call(env.Context, func(ctx context.Context) (err error) {
		cluster, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
		return err
	}); err != nil {
		return nil, err
	}
	valueType := cmp.Or(map[string]string{"csv": "text", "text": "text", "bytes": "bytea"}[connector.Text(r.Options, "format")], "jsonb")
	for _, t := range cluster.Topics {
		if t.IsInternal || t.Topic == nil || !connector.Wanted(r, *t.Topic) {
			continue
		}
		columns := []string{"value " + valueType + " OPTIONS (metadata 'value')"}
		if schemas != nil {
			if c, err := schemas.load(env.Context, "/subjects/"+url.PathEscape(*t.Topic)+"-value/versions/latest"); err != nil {
				return nil, err
			} else if c != nil && c.columns() != nil {
				columns = c.columns()
			}
		}
		options := append(fdw.Options{{Name: "topic", Value: *t.Topic}}, r.Options...)
		statements = append(statements, connector.CreateTable(r, *t.Topic, slices.Concat(columns, metadataColumns), options))
	}
	return statements, nil
}
