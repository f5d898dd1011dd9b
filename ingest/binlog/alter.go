package binlog

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
	"datapunk/ingest/record"
)

// alter applies the actions of an ALTER TABLE to a definition. It fails unless they are known to keep all values.
func (r *Reader) alter(f *followed, actions []mysqllex.Tokens) error {
	if r.request.AlterColumns && slices.ContainsFunc(actions, renamesTable) {
		return r.drop(f, "ALTER TABLE RENAME")
	}
	t := f.editable()
	var failed error
	for _, action := range actions {
		if r.applyAction(t, action) && !f.refills(action) {
			continue
		}
		text := strings.ToValidUTF8(action.String(), "?")
		if !migrates(action) {
			return t.drift("its definition changed by ALTER TABLE %.200s", text)
		}
		failed = cmp.Or(failed, t.migrated("its definition changed by ALTER TABLE %.200s", text))
	}
	if failed != nil {
		return failed
	}
	r.redefine(f, t)
	r.unconfirmed[f], r.altered = nil, true
	return nil
}

func renamesTable(action mysqllex.Tokens) bool {
	return action.Is(0, "RENAME") && !action.Is(1, "COLUMN", "INDEX", "KEY")
}

// refills reports whether an action may give another default to a column that its statement adds, and thus to the existing rows.
func (t *Table) refills(action mysqllex.Tokens) bool {
	return action.Is(0, "ALTER", "MODIFY", "CHANGE") && action.Find("DEFAULT") >= 0 && t.Column(columnOperand(action).Value(0)) < 0
}

func columnOperand(action mysqllex.Tokens) mysqllex.Tokens {
	return action.From(1).Skip("COLUMN", "IF", "NOT", "EXISTS")
}

// migrates reports whether an action concerns columns, keys or storage, as opposed to rows that come and go with partitions or files.
func migrates(action mysqllex.Tokens) bool {
	if action.Is(0, "ADD", "DROP") {
		return !action.Is(1, "PARTITION", "SYSTEM", "PERIOD")
	}
	return !action.Is(0, "TRUNCATE", "EXCHANGE", "DISCARD", "IMPORT", "CONVERT") || action.Is(0, "CONVERT") && action.Is(1, "TO")
}

// alterActions splits what follows the name in ALTER TABLE.
func alterActions(rest mysqllex.Tokens) []mysqllex.Tokens {
	if rest.Is(0, "WAIT") {
		rest = rest.From(2)
	}
	return rest.Skip("NOWAIT").List()
}

// applyAction reports whether an action can be followed, as do the functions that it calls.
func (r *Reader) applyAction(t *Table, action mysqllex.Tokens) bool {
	operand := columnOperand(action)
	switch engine := action.Find("ENGINE"); {
	case action.Is(0, "ALTER"), action.Is(0, "ADD") && action.Is(1, "PARTITION"):
		return true
	case action.Is(0, "ALGORITHM", "LOCK", "COMMENT", "AUTO_INCREMENT", "FORCE", "ENABLE", "DISABLE", "ROW_FORMAT", "ENGINE", "KEY_BLOCK_SIZE",
		"STATS_PERSISTENT", "STATS_AUTO_RECALC", "STATS_SAMPLE_PAGES", "PARTITION", "REMOVE", "COALESCE", "REBUILD", "ANALYZE", "OPTIMIZE"):
		// Options need no commas between them.
		return (engine < 0 || action[engine+1:].Skip("=").Is(0, "InnoDB")) && action.Find("CHARSET", "CHARACTER", "COLLATE", "VERSIONING") < 0
	case action.Is(0, "RENAME") && action.Is(1, "INDEX", "KEY"):
		return !strings.EqualFold(action.Value(2), t.KeyName)
	case action.Is(1, "INDEX", "KEY", "UNIQUE", "FULLTEXT", "SPATIAL", "CHECK", "CONSTRAINT", "FOREIGN", "PRIMARY"):
		return t.alterConstraint(action, r.control.settings.logsCascades())
	case !r.request.AlterColumns || action.Is(1, "PARTITION", "SYSTEM", "PERIOD") || !utf8.ValidString(action.String()):
		return false
	case action.Is(0, "ADD"):
		return action.Find("EXISTS") >= 0 && !t.Assumed && t.Column(operand.Value(0)) >= 0 || t.addColumn(operand, r.control.mariaDB)
	case t.Assumed:
		return false
	case action.Is(0, "DROP"):
		return t.dropColumn(operand.Value(0))
	case action.Is(0, "RENAME"):
		return t.renameColumn(operand.Value(0), operand.Value(2))
	case action.Is(0, "CHANGE"):
		return t.renameColumn(operand.Value(0), operand.Value(1)) && t.modifyColumn(operand.From(1), r.control.mariaDB)
	}
	return action.Is(0, "MODIFY") && t.modifyColumn(operand, r.control.mariaDB)
}

func (t *Table) alterConstraint(action mysqllex.Tokens, logsCascades bool) bool {
	if action.Is(0, "ADD") {
		t.Hidden++
		return action.Find("PRIMARY") < 0 && (logsCascades || action.Find("CASCADE", "NULL") < 0)
	}
	name := action.From(2).Skip("KEY", "IF", "EXISTS").Value(0)
	if action.Is(1, "FOREIGN", "CONSTRAINT") && (t.Assumed || t.hasCascade(name)) {
		return false
	}
	return !action.Is(1, "PRIMARY") && !strings.EqualFold(name, t.KeyName)
}

// addColumn accepts a column that has one known value in all rows.
func (t *Table) addColumn(definition mysqllex.Tokens, mariaDB bool) bool {
	c, attributes, ok := t.parseColumn(definition, mariaDB)
	if !ok || c.Automatic {
		return false
	} else if c.Fill, ok = c.fill(attributes); !ok {
		return false
	} else if t.Column(c.Name) >= 0 {
		return t.Assumed && c.Fill == nil && attributes.Find("FIRST", "AFTER") < 0
	}
	t.LastID++
	c.ID = t.LastID
	return t.insertColumn(c, len(t.Columns), attributes)
}

// renameColumn accepts a name that is free, for a column that is not in a cascading foreign key.
func (t *Table) renameColumn(from, to string) bool {
	i := t.Column(from)
	if taken := t.Column(to); i < 0 || taken >= 0 && taken != i || t.Columns[i].Name != to && t.cascadesTo(from) {
		return false
	}
	if k := slices.Index(t.Key, t.Columns[i].Name); k >= 0 {
		t.Key[k] = to
	}
	t.Columns[i].Name = to
	return true
}

func (t *Table) cascadesTo(column string) bool {
	return slices.ContainsFunc(t.Cascades, func(c record.Cascade) bool {
		return slices.ContainsFunc(c.Columns, func(name string) bool { return strings.EqualFold(name, column) })
	})
}

func (t *Table) insertColumn(c Column, at int, attributes mysqllex.Tokens) bool {
	if i := attributes.Find("FIRST", "AFTER"); attributes.Is(i, "FIRST") {
		at = 0
	} else if i >= 0 {
		if at = t.Column(attributes.Value(i+1)) + 1; at == 0 {
			return false
		}
	}
	if t.Columns = slices.Insert(t.Columns, at, c); attributes.Find("UNIQUE") >= 0 {
		t.Hidden++
	}
	return true
}

// dropColumn accepts a column that is not in the key.
func (t *Table) dropColumn(name string) bool {
	i := t.Column(name)
	if i < 0 { // IF EXISTS
		return true
	} else if slices.Contains(t.Key, t.Columns[i].Name) {
		return false
	}
	t.Columns = slices.Delete(t.Columns, i, i+1)
	return true
}

// modifyColumn accepts a type that holds all values of the former one. Outside strict mode, NOT NULL would replace nulls.
func (t *Table) modifyColumn(definition mysqllex.Tokens, mariaDB bool) bool {
	c, attributes, ok := t.parseColumn(definition, mariaDB)
	i := t.Column(c.Name)
	if !ok || i < 0 {
		return false
	}
	old, inKey := t.Columns[i], slices.Contains(t.Key, c.Name)
	c.NotNull, c.ID, c.Fill = c.NotNull || inKey && t.KeyName == "PRIMARY", old.ID, old.Fill
	if c.Name != old.Name || !c.holds(old) || c.NotNull && !old.NotNull || inKey && !c.NotNull || c.Automatic != old.Automatic {
		return false
	}
	t.Columns = slices.Delete(t.Columns, i, i+1)
	return t.insertColumn(c, i, attributes)
}

// widenings lists types that hold all values of those before them.
var widenings = [][]string{{"tinyint", "smallint", "mediumint", "int", "bigint"}, {"tinytext", "text", "mediumtext", "longtext"},
	{"varchar", "text", "mediumtext", "longtext"}, {"varbinary", "blob", "mediumblob", "longblob"}}

func (c Column) holds(old Column) bool {
	from, to := old.Type, c.Type
	switch {
	case c.Charset != old.Charset || from.Unsigned != to.Unsigned:
		return false
	case from.Name != to.Name:
		return slices.ContainsFunc(widenings, func(names []string) bool {
			i := slices.Index(names, from.Name)
			return i >= 0 && i < slices.Index(names, to.Name)
		})
	case c.Labels != nil:
		return len(c.Labels) >= len(old.Labels) && slices.Equal(c.Labels[:len(old.Labels)], old.Labels)
	case to.Kind == mysqltype.Decimal, to.Kind == mysqltype.Temporal, to.Name == "varchar", to.Name == "char", to.Name == "varbinary":
		return to.Scale >= from.Scale && to.Length-to.Scale >= from.Length-from.Scale
	}
	return from == to
}

var typeAliases = map[string]string{"bool": "tinyint", "boolean": "tinyint", "integer": "int", "numeric": "decimal", "dec": "decimal"}

// parseColumn reads a definition as a user wrote it. It fails for those whose effect is not certain.
func (t *Table) parseColumn(definition mysqllex.Tokens, mariaDB bool) (c Column, attributes mysqllex.Tokens, ok bool) {
	name, charset := strings.ToLower(definition.Value(1)), t.Charset
	arguments, attributes := definition.From(2).Skip("PRECISION").Group()
	if i := attributes.Find("CHARACTER", "CHARSET", "COLLATE"); i >= 0 {
		charset = attributes[i+1:].Skip("SET").Value(0)
	}
	if name == "json" && mariaDB {
		name, charset = "longtext", "utf8mb4"
	}
	name = cmp.Or(typeAliases[name], name)
	length := cmp.Or(arguments.String(), map[string]string{"decimal": "10", "char": "1", "binary": "1", "bit": "1"}[name])
	c = newColumn(definition.Value(0), name+"("+length+")", charset)
	c.Type.Unsigned = attributes.Find("UNSIGNED", "ZEROFILL") >= 0
	c.Automatic = attributes.Find("AUTO_INCREMENT") >= 0
	c.NotNull = attributes.Find("NOT") >= 0 || c.Automatic
	known := c.Type.Kind != mysqltype.Other || slices.Contains([]string{"json", "time", "uuid", "inet4", "inet6"}, name)
	choosesType := len(arguments) == 1 && slices.Contains([]string{"text", "blob", "float"}, name)
	return c, attributes, known && !choosesType && name != "real" && !definition.Is(0, "(") && c.Charset != "binary" &&
		attributes.Find("AS", "KEY", "SERIAL", "CASCADE", "ON", "COMPRESSED", "VARYING", "ASCII", "UNICODE", "BYTE", "VERSIONING") < 0
}
