package pipeline

import (
	"fmt"
	"hash/crc32"
	"slices"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

func (d *database) readSchema(s ext.Session) ([]connector.Relation, error) {
	if reader, ok := d.ChangeSource.(connector.SchemaReader); ok {
		return reader.ReadSchema(s.Env(), d.request)
	}
	return make([]connector.Relation, len(d.request.Tables)), nil
}

// withoutViews leaves out the views, which IMPORT FOREIGN SCHEMA imports along with the tables.
func withoutViews(s ext.Session, members []*member) (tables []*member, _ error) {
	source, err := changeSource(s, members)
	if err != nil {
		return nil, err
	}
	relations, err := source.readSchema(s)
	for i, r := range relations {
		if members[i].state.Source = r.State; !r.View { // the copy follows the migrations since
			tables = append(tables, members[i])
			continue
		}
		e := pgerr.Newf(pgerr.SuccessfulCompletion, "skipping \"%s\", which is not a table at the source", source.request.Tables[i].Name)
		e.Severity = "NOTICE"
		s.Notice(e)
	}
	if err == nil && tables == nil {
		return nil, invalid("none of the foreign tables is a table at the source")
	}
	return tables, err
}

// createTargets finds or creates a target for each member that has none. It returns the other tables of their remote schema.
func createTargets(s ext.Session, members []*member, schema string) ([]string, error) {
	source, err := changeSource(s, members)
	if err != nil {
		return nil, err
	}
	tables, others, err := source.DescribeTables(s.Env(), source.request)
	var children []int
	for i := 0; err == nil && i < len(members); i++ {
		from, created := source.request.Tables[i], false
		if members[i].target == 0 {
			members[i].target, created, err = createTarget(s, safesql.Qualified(schema, from.Name), safesql.Qualified(from.Schema, from.Name), tables[i])
		}
		if created && tables[i].Cascades != nil && !remote.Bool(from.Options, "ignore_cascades", false) {
			children = append(children, i)
		}
	}
	if err != nil || children == nil {
		return others, err
	}
	relations, err := source.readSchema(s)
	if err != nil {
		return nil, err
	}
	for _, i := range children {
		for _, key := range relations[i].Cascades {
			if err := addCascade(s, members[i].target, members[key.Parent].target, key, tables[i].Key, safesql.SQL{}); err != nil {
				return nil, err
			}
		}
	}
	return others, nil
}

func define(s ext.Session, sql safesql.SQL) error {
	_, err := s.Run(ext.Query{SQL: sql.String(), UserTables: true})
	return err
}

func createTarget(s ext.Session, name, foreign safesql.SQL, source *record.Table) (_ types.OID, created bool, _ error) {
	target, _, err := ext.Relation(s, name.String())
	if created = pgerr.Is(err, pgerr.UndefinedTable); created {
		columns := safesql.Format("LIKE %s INCLUDING GENERATED", foreign)
		if source.Key != nil {
			columns = safesql.Format("%s, PRIMARY KEY (%s)", columns, safesql.Idents(source.Key))
		}
		if err = define(s, safesql.Format("CREATE TABLE %s (%s)", name, columns)); err == nil {
			target, _, err = ext.Relation(s, name.String())
		}
	}
	if err != nil {
		return 0, false, err
	}
	return target.OID, created, nil
}

var referentialActions = map[byte]safesql.SQL{0: safesql.Text("NO ACTION"), 'c': safesql.Text("CASCADE"), 'n': safesql.Text("SET NULL")}

const (
	maxName = 63 // bytes
	// cascadeKeySuffix marks the unique constraints that exist only for the foreign keys of addCascade.
	cascadeKeySuffix = "_cascade_key"
)

// addCascade gives a new target a foreign key whose actions the source does not log, with the indexes that it needs on both sides.
func addCascade(s ext.Session, childOID, parentOID types.OID, key connector.ForeignKey, primary []string, attributes safesql.SQL) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	child, parent := ext.RelationName(snapshot, snapshot.Relation(childOID)), ext.RelationName(snapshot, snapshot.Relation(parentOID))
	add := func() error {
		return define(s, safesql.Format("ALTER TABLE %s ADD CONSTRAINT %s FOREIGN KEY (%s) REFERENCES %s (%s) ON DELETE %s ON UPDATE %s %s",
			child, safesql.Ident(key.Name), safesql.Idents(key.Columns), parent, safesql.Idents(key.ParentColumns),
			referentialActions[key.OnDelete], referentialActions[key.OnUpdate], attributes))
	}
	if err = s.Try(add); pgerr.Is(err, pgerr.InvalidForeignKey) {
		name := fmt.Sprintf("%.10s_%08x%s", snapshot.Relation(parentOID).Name, crc32.ChecksumIEEE(fmt.Append(nil, parentOID, key.ParentColumns)), cascadeKeySuffix)
		if err = define(s, safesql.Format("ALTER TABLE %s ADD CONSTRAINT %s UNIQUE (%s)", parent, safesql.Ident(name), safesql.Idents(key.ParentColumns))); err == nil {
			err = add()
		}
	}
	if err != nil || slices.Equal(primary[:min(len(primary), len(key.Columns))], key.Columns) {
		return err
	}
	indexes, err := s.System(`SELECT FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = $1::oid AND attname = $2 AND indnkeyatts = $3 AND indpred IS NULL`, childOID, key.Columns[0], int64(len(key.Columns)))
	if err != nil || indexes != nil {
		return err
	}
	return define(s, safesql.Format("CREATE INDEX ON %s (%s)", child, safesql.Idents(key.Columns)))
}

// checkUnused keeps a new remote table from overwriting a local one that happens to have its name.
func checkUnused(s ext.Session, name safesql.SQL) error {
	if _, _, err := ext.Relation(s, name.String()); pgerr.Is(err, pgerr.UndefinedTable) {
		return nil
	}
	n, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s LIMIT 1", name).String()})
	if err == nil && n > 0 {
		return pgerr.Newf(pgerr.DuplicateTable, "%s already exists and has rows", name.String()).
			WithHint("Rename it, or import the foreign table and choose its target with datapunk.add_pipeline_table.")
	}
	return err
}
