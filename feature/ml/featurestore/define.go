package featurestore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

func createFeatureView(s ext.Session, args ext.Row) (any, error) {
	ttl, _ := args[6].(ext.Interval)
	if ttl.Months != 0 {
		return nil, pgerr.Unsupported("a ttl of months or years").WithHint("Give it in days.")
	}
	source, c, err := ext.Relation(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	var entity []string
	for name := range strings.SplitSeq(args.Text(2), ",") {
		entity = append(entity, strings.TrimSpace(name))
	}
	l := layout{Entities: len(entity), Created: args[5] != nil}
	l.TTL = ttl.Duration(0)
	columns := append(slices.Clone(entity), args.Text(3))
	if l.Created {
		columns = append(columns, args.Text(5))
	}
	features := slices.DeleteFunc(columnNames(source.Columns), func(name string) bool { return slices.Contains(columns, name) })
	if args[4] != nil {
		features, err = elements(s, args.Text(4))
	}
	columns = append(columns, features...)
	if err := cmp.Or(err, checkColumns(source, columns)); err != nil {
		return nil, err
	}
	name, err := createView(s, args.Text(0), "SELECT "+nameList(columns)+" FROM "+ext.QualifiedName(c, source), args.Bool(7))
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(l) // cannot fail
	if _, err := s.Run(ext.Query{SQL: fmt.Sprintf("SECURITY LABEL FOR %s ON VIEW %s IS %s", provider, name, safesql.Literal(string(text)))}); err != nil {
		return nil, err
	}
	if source.HasRows() && !indexed(c, source, entity) {
		notice := pgerr.Newf("00000", "online lookups will scan %q, which has no index on the entity", source.Name).
			WithHint("CREATE INDEX ON %s (%s)", ext.QualifiedName(c, source), nameList(columns[:len(entity)+1]))
		notice.Severity = "NOTICE"
		s.Notice(notice)
	}
	return name, nil
}

func indexed(c catalog.Snapshot, r *desc.Relation, entity []string) bool {
	for _, oid := range r.Indexes {
		if first := c.Relation(oid).Index.Keys[0].Column; first > 0 && slices.Contains(entity, r.Columns[first-1].Name) {
			return true
		}
	}
	return false
}

// createView creates a view that runs with its reader's rights, and returns its quoted name.
func createView(s ext.Session, written, query string, replace bool) (string, error) {
	parts, err := texts(s.System("SELECT unnest(parse_ident($1))", written))
	if err != nil {
		return "", err
	}
	name := safesql.Qualified(parts...).String()
	command := "CREATE"
	if replace {
		command += " OR REPLACE"
	}
	_, err = s.Run(ext.Query{SQL: fmt.Sprintf("%s VIEW %s WITH (security_invoker) AS %s", command, name, query)})
	return name, err
}
