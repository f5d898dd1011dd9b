package anon

import (
	"slices"
	"strings"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// mayUnlink reports whether a command can remove an edge of the graph, or the masked column at its end. Policies hold the masks by
// tag, whose removal is deliberate.
func mayUnlink(tag string) bool {
	verb, object, _ := strings.Cut(tag, " ")
	return (verb == "ALTER" || verb == "DROP") && object != "POLICY" && object != "EXTENSION" ||
		verb == "CREATE" && (object == "VIEW" || object == "FUNCTION" || object == "AGGREGATE")
}

// keepCopiesMasked labels the columns that still have masked data after a statement has separated them from its source.
func keepCopiesMasked(s ext.Session, c *ext.DDLCommand) error {
	before, after := mask.Policy{Catalog: c.Before}, mask.Policy{Catalog: c.After}
	if c.Scripted || !mayUnlink(c.Tag) || !before.Any() {
		return nil
	}
	candidates := slices.Clone(derived.AllCopies(c.Before))
	for _, id := range c.Changed {
		if r := c.Before.Relation(id.OID); id.Class == desc.ClassRelation && r != nil && r.Bound == nil && derived.Columns(c.Before, r) != nil {
			candidates = append(candidates, r)
		}
	}
	for _, old := range candidates {
		now := c.After.Relation(old.OID)
		if now == nil || after.Masks(now.Owner) || now.View != nil && now.View.Empty {
			continue
		}
		kept := after.Of(now)
		for n, rule := range before.Of(old) {
			column := now.Columns[n-1]
			if rule.Origin != mask.Materialized || kept.Covers(n) || column.Dropped || !derived.IsCopy(old) && !derived.IsMigrationColumn(old.Columns[n-1]) {
				continue
			}
			if err := maskWithNull(s, safesql.Format("%s.%s", ext.RelationName(c.After, now), safesql.Ident(column.Name))); err != nil {
				return err
			}
		}
	}
	return nil
}

func maskWithNull(s ext.Session, column safesql.SQL) error {
	s.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "column " + column.String() + " has copies of masked data, and stays masked"})
	return s.As(desc.Superuser, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("SECURITY LABEL FOR anon ON COLUMN %s IS 'MASKED WITH VALUE NULL'", column).String()})
		return err
	})
}
