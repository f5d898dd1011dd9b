package llm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
)

// ownColumn resolves the arguments (relation, column_name) for the table's owner. The id is 0 unless it is an embedding column.
func ownColumn(s ext.Session, args ext.Row) (*column, error) {
	if slices.Contains(args, nil) {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "arguments must not be null")
	}
	table, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	target, err := columnNumber(table, args.Text(1))
	found := findColumn(snapshot, table, func(c *column) bool { return c.target == target })
	return cmp.Or(found, &column{catalog: snapshot, table: table, target: target}), cmp.Or(privilege.Relation(table).Owned(snapshot, s.User().OID), err)
}

func columnNumber(table *desc.Relation, name string) (int16, error) {
	number, c := table.Column(name)
	switch {
	case c == nil:
		return 0, pgerr.Newf(pgerr.UndefinedColumn, "column %q of relation %q does not exist", name, table.Name)
	case c.Generated:
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "generated column %q is not supported for embeddings", name)
	}
	return number, nil
}

func onColumn(run func(ext.Session, *column) error) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		c, err := ownColumn(s, args)
		if err != nil || c.id == 0 {
			return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "%q is not an embedding column", args.Text(1)))
		}
		return nil, run(s, c)
	})
}

func createEmbedding(s ext.Session, args ext.Row) (any, error) {
	c, err := ownColumn(s, args)
	if err != nil || c.id != 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.DuplicateObject, "%q is already an embedding column", args.Text(1)))
	}
	c.name, c.model, c.kwargs = namePrefix+strconv.FormatInt(s.Host().Now().UnixNano(), 36), args.Text(3), args.Text(4)
	if err := cmp.Or(c.setSources(s, args.Text(2)), c.checkTarget()); err != nil {
		return nil, err
	}
	if err := s.As(c.table.Owner, func() error { return c.checkModel(s) }); err != nil {
		return nil, err
	}
	if err := c.createObjects(s); err != nil {
		return nil, err
	}
	if c, err = ownColumn(s, args); err != nil {
		return nil, err
	}
	return nil, resume(s, c)
}

func (c *column) setSources(s ext.Session, array string) error {
	names, err := extsql.Elements(s, array)
	if len(names) == 0 {
		return cmp.Or[error](err, pgerr.New(pgerr.InvalidParameterValue, "source_columns must not be empty"))
	}
	for _, name := range names {
		number, err := columnNumber(c.table, name)
		if err != nil {
			return err
		}
		c.sources = append(c.sources, number)
	}
	return nil
}

func (c *column) checkTarget() error {
	target := c.definition(c.target)
	if !slices.Contains([]string{"vector", "halfvec", "_float4"}, c.catalog.Type(target.Type).Name) || target.NotNull || target.Default != "" {
		return pgerr.Newf(pgerr.DatatypeMismatch, "column %q must be of type vector, halfvec or real[], nullable and without a default", target.Name)
	}
	if c.table.Persistence == desc.Temp {
		return pgerr.New(pgerr.FeatureNotSupported, "embedding columns of temporary tables are not supported")
	}
	return nil
}

// checkModel makes one request, so that a wrong model or dimension is not found row by row.
func (c *column) checkModel(s ext.Session) error {
	client, err := newClient(s, embeddings, c.model, c.kwargs)
	if err != nil {
		return err
	}
	answers, err := client.request(function.Pinned(s.Context()), []string{probeText})
	if err != nil {
		return err
	}
	if got, target := strings.Count(answers[0], ",")+1, c.definition(c.target); target.Mod > 0 && got != int(target.Mod) {
		return pgerr.Newf(pgerr.DatatypeMismatch, "model %q returns %d dimensions, but column %q has %d", c.model, got, target.Name, target.Mod)
	}
	return nil
}

func (c *column) createObjects(s ext.Session) error {
	key, err := c.primaryKey()
	if err != nil {
		return err
	}
	table, target, clearing := c.tableName(), c.quoted(c.target), ext.QuoteName(clearPrefix+c.name)
	changed := c.each(c.sources, `old.%s::text COLLATE "C" IS DISTINCT FROM new.%[1]s::text`, " OR ")
	return runAll(s,
		fmt.Sprintf("CREATE TRIGGER %s BEFORE UPDATE OF %s, %s ON %s FOR EACH ROW WHEN (false) EXECUTE FUNCTION pgml.embedding_trigger(%s, %s)",
			safesql.Ident(c.name), target, c.each(c.sources, "%s", ", "), table, ext.QuoteLiteral(c.model), ext.QuoteLiteral(c.kwargs)),
		fmt.Sprintf("CREATE TRIGGER %s BEFORE UPDATE ON %s FOR EACH ROW WHEN (new.%s IS NOT NULL AND (%s)) EXECUTE FUNCTION pgml.embedding_trigger()",
			clearing, table, target, changed),
		fmt.Sprintf("ALTER TABLE %s ENABLE ALWAYS TRIGGER %s", table, clearing),
		fmt.Sprintf("CREATE INDEX %s ON %s (%s) WHERE %s", safesql.Ident(c.name), table, c.each(key, "%s", ", "), c.pending()))
}

func dropEmbedding(s ext.Session, c *column) error {
	s.OnCommit(s.Host().Jobs().Reload) // listJobs removes the rows
	return runAll(s,
		"DROP TRIGGER "+ext.QuoteName(c.name)+" ON "+c.tableName(),
		"DROP TRIGGER IF EXISTS "+ext.QuoteName(clearPrefix+c.name)+" ON "+c.tableName(),
		safesql.Format("DROP INDEX IF EXISTS %s.%s",
			safesql.Ident(c.catalog.Schema(c.table.Schema).Name), safesql.Ident(c.name)).String())
}

// pause leaves a job of no installation, so that datapunk.health can tell the column from a restored one.
func pause(s ext.Session, c *column) error {
	s.OnCommit(s.Host().Jobs().Reload)
	return extsql.Exec(s, "INSERT INTO pgml.embedding_jobs VALUES ($1::oid, '') ON CONFLICT (id) DO UPDATE SET installation = '', error = NULL", c.id)
}

// resume also has failed rows tried again.
func resume(s ext.Session, c *column) error {
	here, err := ext.Installation(s, registry.Extension)
	if err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return extsql.Exec(s, `WITH retried AS (DELETE FROM pgml.embedding_errors WHERE id = $1::oid)
		INSERT INTO pgml.embedding_jobs VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET installation = $2, error = NULL`, c.id, here)
}

func listEmbeddings(s ext.Session, _ ext.Row) (rows []ext.Row, _ error) {
	here, err := ext.Installation(s, registry.Extension)
	if err != nil {
		return nil, err
	}
	states, err := s.System(`SELECT t.oid, CASE WHEN j.id IS NULL THEN 'paused' WHEN error IS NULL THEN 'active' ELSE 'failing' END,
			(SELECT count(*) FROM pgml.embedding_errors WHERE id = t.oid), error
		FROM pg_trigger t LEFT JOIN pgml.embedding_jobs j ON j.id = t.oid AND installation = $1
		WHERE starts_with(tgname, $2) AND tgparentid = 0 ORDER BY t.oid`, here, namePrefix)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, state := range states {
		c := columnOf(snapshot, types.OID(state.Int(0)))
		if c == nil || privilege.Relation(c.table).Owned(snapshot, s.User().OID) != nil {
			continue
		}
		var backlog []ext.Row
		err := s.As(c.table.Owner, func() (err error) { // a cast to text may be the owner's code
			backlog, err = query(s, "SELECT count(*) FROM "+c.rows()+" WHERE "+c.pending())
			return err
		})
		if err != nil {
			return nil, err
		}
		rows = append(rows, append(ext.Row{c.id, c.table.OID, c.definition(c.target).Name, c.model, c.kwargs, backlog[0][0]}, state[1:]...))
	}
	return rows, nil
}
