package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// Logical replication does not carry DDL. A stream compares the catalog with the definition that it has seen last.

// definition is a remote table as the catalog has it. As JSON it is the fdw.ChangeTable.State.
type definition struct {
	OID        types.OID
	Kind       string
	Published  types.OID // its row in pg_publication_rel, if all operations are published
	Versioned  bool      // each row of the catalog has its own xmin, unlike in Datapunk
	Inherited  bool
	Deferrable bool
	Denied     bool `json:",omitempty"` // the role may not publish it
	shape
	Earlier     *earlierShape `json:",omitempty"`
	Dropped     bool          `json:",omitempty"`
	Leaves      []leaf        // its partitions, or itself
	FormerNames []string      `json:",omitempty"` // of the columns that were dropped under earlier releases
	// Strangers are the other relations that the publication has had, if the table is partitioned.
	Strangers []types.OID
}

type remoteColumn struct {
	Number             int
	Type               types.OID
	Mod                int32
	Name, Version      string
	Generated, Missing bool     // Missing: it was added with a default
	Labels             []string // of an enum, with their OIDs

	TypeName   string
	NotNull    bool                  `json:",omitempty"`
	Custom     *connector.CustomType `json:",omitempty"`
	Collation  []string              `json:",omitempty"`
	Expression string                `json:",omitempty"`
	Fills      []string              `json:",omitempty"` // that default in the table or its partitions, as arrays of one element
}

type leaf struct {
	OID, File      types.OID
	Name, Attached string // the latter is a transaction ID
	Identity       string // relreplident, or n if its index is missing
	Expected       *evidence
	Unlogged       bool
}

// definitionsSQL reads the catalog in one snapshot, which regclass and pg_partition_tree would not.
const definitionsSQL = `WITH RECURSIVE root AS (
		SELECT place, version() !~ 'Datapunk' AS versioned, c.*
		FROM (VALUES %s) v (place, schema, name), pg_namespace n, pg_class c WHERE nspname = schema AND relnamespace = n.oid AND relname = name),
	tree AS (SELECT place, oid, '' AS attached FROM root
		UNION ALL SELECT place, inhrelid, attached || ' ' || i.xmin::text FROM tree JOIN pg_inherits i ON inhparent = tree.oid)
	SELECT place, json_build_object('oid', r.oid::int8, 'kind', relkind, 'versioned', versioned,
		'published', (SELECT m.oid::int8 FROM pg_publication p JOIN pg_publication_rel m ON prpubid = p.oid
			WHERE pubname = %s AND prrelid = r.oid AND pubinsert AND pubupdate AND pubdelete AND pubtruncate),
		'inherited', relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = r.oid),
		'deferrable', EXISTS (SELECT FROM pg_index WHERE indrelid = r.oid AND indisprimary AND NOT indimmediate),
		'key', (SELECT json_agg(attname ORDER BY k) FROM pg_index, unnest(indkey::int2[]) WITH ORDINALITY u (number, k), pg_attribute WHERE indrelid = r.oid
			AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END AND k <= indnkeyatts AND attrelid = r.oid AND attnum = number),
		'denied', NOT pg_has_role(relowner, 'USAGE'),
		'width', (SELECT max(attnum) FROM pg_attribute WHERE attrelid = r.oid),
		'columns', (SELECT json_agg(json_build_object('number', attnum, 'name', attname, 'type', atttypid::int8, 'mod', atttypmod,
				'version', concat_ws(' ', CASE WHEN versioned THEN a.xmin END, atttypid, atttypmod),
				'generated', attgenerated <> '', 'missing', atthasmissing OR relkind = 'p' AND EXISTS (SELECT FROM tree JOIN pg_attribute p ON p.attrelid = tree.oid
					WHERE tree.place = r.place AND p.attname = a.attname AND p.atthasmissing),
				'typename', format_type(atttypid, atttypmod), 'notnull', attnotnull,
				'fills', CASE WHEN atthasmissing OR relkind = 'p' THEN (SELECT json_agg(DISTINCT p.attmissingval::text)
					FROM tree JOIN pg_attribute p ON p.attrelid = tree.oid WHERE tree.place = r.place AND p.attname = a.attname AND p.atthasmissing) END,
				'expression', CASE WHEN attgenerated <> '' THEN (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = r.oid AND adnum = attnum) END,
				'collation', CASE WHEN attcollation <> typcollation THEN (SELECT json_build_array(nspname, collname)
					FROM pg_collation o JOIN pg_namespace n ON n.oid = collnamespace WHERE o.oid = attcollation) END,
				'custom', CASE WHEN atttypid::int8 >= 16384 THEN (SELECT json_build_object('schema', nspname, 'name', u.typname,
						'base', CASE u.typtype WHEN 'd' THEN format_type(u.typbasetype, u.typtypmod) END,
						'labels', (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid IN (u.oid, u.typbasetype)))
					FROM pg_type u JOIN pg_namespace n ON n.oid = u.typnamespace WHERE u.oid IN (atttypid, t.typelem) AND u.typtype IN ('e', 'd') LIMIT 1) END,
				'labels', (SELECT json_agg(e.oid || ' ' || enumlabel ORDER BY e.oid) FROM pg_enum e WHERE enumtypid IN (atttypid, typelem, typbasetype))) ORDER BY attnum)
			FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid WHERE attrelid = r.oid AND attnum > 0 AND NOT attisdropped),
		'leaves', (SELECT json_agg(json_build_object('oid', c.oid::int8, 'file', c.relfilenode::int8, 'name', c.oid::regclass::text,
				'attached', CASE WHEN versioned THEN attached END,
				'unlogged', c.relpersistence <> 'p' OR c.relkind <> 'r', 'identity', CASE WHEN c.relreplident = 'f' OR EXISTS (SELECT FROM pg_index
					WHERE indrelid = c.oid AND indimmediate AND CASE c.relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END) THEN c.relreplident ELSE 'n' END)
				ORDER BY c.oid) FROM tree JOIN pg_class c ON c.oid = tree.oid WHERE tree.place = r.place AND c.relkind <> 'p'))
	FROM root r`

// definitions returns the definitions of a request's tables. That of a missing one has no OID.
func (c *connection) definitions(ctx context.Context, r fdw.ChangeRequest) ([]definition, error) {
	var values []string
	for i, t := range r.Tables {
		schema, name := remoteName(t.Table)
		values = append(values, fmt.Sprintf("(%d, %s::name, %s::name)", i, ext.QuoteLiteral(schema), ext.QuoteLiteral(name)))
	}
	result, err := c.query(ctx, fmt.Sprintf(definitionsSQL, strings.Join(values, ", "), ext.QuoteLiteral(r.Consumer)))
	list := make([]definition, len(r.Tables))
	for _, row := range result.Rows {
		var place uint16
		if len(row) != 2 || json.Unmarshal(row[0], &place) != nil || int(place) >= len(list) || json.Unmarshal(row[1], &list[place]) != nil {
			return nil, errProtocol()
		}
	}
	return list, err
}

func (d *definition) encode() string {
	return textutil.JSON(d)
}

func (d *definition) leaf(oid types.OID) *leaf {
	if i, found := slices.BinarySearchFunc(d.Leaves, oid, func(l leaf, oid types.OID) int { return cmp.Compare(l.OID, oid) }); found {
		return &d.Leaves[i]
	}
	return nil
}

// checkExists checks that the remote relation is a table.
func (t *followed) checkExists() error {
	if t.OID == 0 {
		return pgerr.Newf(pgerr.UndefinedTable, "remote relation %s does not exist", t.name)
	} else if t.Kind != "r" && t.Kind != "p" {
		return pgerr.Newf(pgerr.WrongObjectType, "remote relation %s is not a table", t.name).WithHint("A pipeline can poll it with cursor_column instead.")
	}
	return nil
}

// checkUsable checks that publishing the table neither breaks its updates nor omits anything.
func (t *followed) checkUsable() error {
	switch err := t.checkExists(); {
	case err != nil:
		return err
	case t.Deferrable: // two rows can have one key within a transaction
		return pgerr.Unsupported("streaming %s, which has a deferrable primary key,", t.name)
	case t.Inherited:
		return pgerr.Unsupported("streaming %s, which has inheritance children,", t.name)
	}
	for _, l := range t.Leaves {
		if l.Unlogged {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the changes of remote relation %s are not logged", l.Name)
		} else if l.Identity == "n" || l.Identity != "f" && t.Key == nil {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "remote relation %s needs a primary key as its replica identity, or REPLICA IDENTITY FULL", l.Name).
				WithHint("A pipeline can poll it with cursor_column instead.")
		}
	}
	for name, declared := range t.declared {
		if c := t.column(name); c != nil && c.Generated && !declared.Generated {
			return pgerr.Unsupported("streaming the generated column \"%s\"", declared.Name).WithHint("Drop it from the foreign table, and generate it in the target.")
		}
	}
	return nil
}

// checkDeclared checks that the table has the columns of the foreign table. In the log it may lack one that it gets later.
func (t *followed) checkDeclared() error {
	for name := range t.declared {
		if t.column(name) == nil {
			return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of remote relation %s does not exist", name, t.name).WithHint("Drop it from the foreign table.")
		}
	}
	return nil
}

func (t *followed) drift(format string, args ...any) *pgerr.Error {
	return fdw.Drift(t.request.Table, "remote table %s has changed: %s", t.name, fmt.Sprintf(format, args...))
}

// loads reports whether the values of a remote column may reach the target.
func (t *followed) loads(name string) bool {
	_, declared := t.declared[name]
	return declared || !t.request.DeclaredOnly
}

// compare fails if rows may have changed without a message since an earlier definition.
func (t *followed) compare(ctx context.Context, side *connection, old *definition) (err error) {
	switch {
	case t.OID != old.OID:
		return t.recopy("it was dropped, renamed or replaced")
	case t.Published != old.Published || t.Published == 0:
		return t.drift("it has left the publication")
	case !slices.Equal(t.keyNumbers(), old.keyNumbers()):
		return t.recopy("its key is now (%s)", strings.Join(t.Key, ", "))
	}
	rewritten := false
	for _, before := range old.Leaves {
		now := t.leaf(before.OID)
		if now == nil || now.Attached != before.Attached {
			return t.drift("partition %s was detached or dropped", before.Name)
		}
		if now.Expected = before.Expected; now.File != before.File && !t.Versioned {
			if now.Expected, err = expectTruncation(ctx, side); err != nil {
				return err
			}
		}
		rewritten = rewritten || now.File != before.File
	}
	for i := range t.Leaves {
		if l := &t.Leaves[i]; old.leaf(l.OID) == nil {
			if l.Expected, err = expectRows(ctx, side, l); err != nil {
				return err
			}
			rewritten = rewritten || l.File != l.OID && t.Versioned
		}
	}
	return t.compareColumns(old, rewritten)
}
