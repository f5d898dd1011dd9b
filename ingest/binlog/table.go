package binlog

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
)

// Table describes a table of the source. It is immutable. Consumers store its JSON form, so the fields must keep their names.
type Table struct {
	mysqllex.Name `json:"-"`
	Definition    string `json:"-"` // its CREATE TABLE, if it comes from the catalog
	Columns       []Column
	Key           []string // the columns of the primary key, or else of a unique key without nulls
	KeyName       string
	Charset       string           // the default for columns
	Transactional bool             // if not, a snapshot may contain later changes
	Cascades      []record.Cascade `json:",omitempty"`
	// Hidden is an upper bound on the columns for unique hashes and expression indexes, which follow the others in the log.
	Hidden int `json:",omitempty"`
	// LastID is the highest Column.ID so far, or 0 while the columns have their places as IDs.
	LastID int `json:",omitempty"`
	// Gone means that it was dropped or renamed.
	Gone bool `json:",omitempty"`
	// Assumed means that the definition may be newer than the reader's position.
	Assumed bool `json:",omitempty"`

	// The rest is known only if it comes from the catalog.
	View     bool        `json:"-"`
	Parents  []Reference `json:"-"` // of the Cascades
	uniques  [][]string
	obstacle string // why it cannot be followed
}

// Reference is what a foreign key refers to.
type Reference struct {
	Table   mysqllex.Name
	Columns []string
}

// IsUnique reports whether some columns include a unique key. Those that a foreign key refers to need not.
func (t *Table) IsUnique(columns []string) bool {
	missing := func(name string) bool {
		return !slices.ContainsFunc(columns, func(c string) bool { return strings.EqualFold(c, name) })
	}
	return slices.ContainsFunc(t.uniques, func(key []string) bool { return key != nil && !slices.ContainsFunc(key, missing) })
}

// Column describes a column.
type Column struct {
	Name      string
	Type      mysqltype.Type
	Charset   string   `json:",omitempty"`
	Labels    []string `json:",omitempty"` // of an enum or set
	NotNull   bool     `json:",omitempty"`
	Automatic bool     `json:",omitempty"` // generated or AUTO_INCREMENT
	ID        int      `json:",omitempty"` // see Table.ColumnID
	Fill      *string  `json:",omitempty"` // its value in the rows that existed when the log added it, unless that is null

	declared, declaredCharset string // as the catalog has them
}

func newColumn(name, declared, collation string) Column {
	c := Column{Name: name, Type: mysqltype.Parse(declared), declared: declared}
	c.declaredCharset, _, _ = strings.Cut(strings.ToLower(collation), "_")
	switch c.Type.Kind {
	case mysqltype.String:
		c.Charset = strings.TrimSuffix(c.declaredCharset, "mb3")
	case mysqltype.Integer:
		c.Type.Length = 0 // only a display width
	}
	if c.Type.Name == "enum" || c.Type.Name == "set" {
		arguments, _ := mysqllex.Scan(declared).From(1).Group()
		c.Labels = arguments.Values()
	}
	return c
}

func sameColumn(a, b Column) bool {
	return a.Name == b.Name && a.Type == b.Type && a.Charset == b.Charset && a.NotNull == b.NotNull && slices.Equal(a.Labels, b.Labels)
}

func (t *Table) sameDefinition(u *Table) bool {
	return slices.EqualFunc(t.Columns, u.Columns, sameColumn) && t.sameCascades(u) && t.obstacle == u.obstacle &&
		slices.Equal(slices.Sorted(slices.Values(t.Key)), slices.Sorted(slices.Values(u.Key)))
}

func (t *Table) sameCascades(u *Table) bool { return reflect.DeepEqual(t.Cascades, u.Cascades) }

func (t *Table) hasCascade(name string) bool {
	return slices.ContainsFunc(t.Cascades, func(c record.Cascade) bool { return strings.EqualFold(c.Name, name) })
}

// Column returns the index of a column, or -1.
func (t *Table) Column(name string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
}

// State returns the definition for Request.States.
func (t *Table) State() string {
	text, _ := json.Marshal(t) // it has only strings and integers
	return string(text)
}

// States returns Request.States for tables.
func States(tables []*Table) map[mysqllex.Name]string {
	states := map[mysqllex.Name]string{}
	for _, t := range tables {
		states[t.Name] = t.State()
	}
	return states
}

// ColumnID returns a number for a column that stays when it is renamed or moved, and that no other column of the table has had.
func (t *Table) ColumnID(index int) int { return cmp.Or(t.Columns[index].ID, index+1) }

// editable returns a copy whose columns have their IDs.
func (t *Table) editable() *Table {
	u := *t
	u.Columns, u.Key, u.LastID = slices.Clone(t.Columns), slices.Clone(t.Key), max(t.LastID, len(t.Columns))
	for i := range u.Columns {
		u.Columns[i].ID = t.ColumnID(i)
	}
	return &u
}

// Succeeding returns a definition from the catalog with the IDs of an earlier one. It knows columns by name, or by their place in the key.
func (t *Table) Succeeding(earlier *Table) *Table {
	u := t.editable()
	u.LastID = max(earlier.LastID, len(earlier.Columns))
	for i, c := range u.Columns {
		before := earlier.Column(c.Name)
		if k := slices.Index(t.Key, c.Name); before < 0 && k >= 0 && len(t.Key) == len(earlier.Key) && t.Column(earlier.Key[k]) < 0 {
			before = earlier.Column(earlier.Key[k])
		}
		if before >= 0 {
			u.Columns[i].ID = earlier.ColumnID(before)
		} else {
			u.LastID++
			u.Columns[i].ID = u.LastID
		}
	}
	return u
}

// IsMissing reports whether Describe has failed because the table does not exist.
func IsMissing(err error) bool {
	return pgerr.Is(err, pgerr.FdwError) && strings.HasSuffix(pgerr.Of(err).Message, "doesn't exist")
}

// ParseState reads what State has returned.
func ParseState(name mysqllex.Name, state string) (*Table, error) {
	t := &Table{Name: name}
	if err := json.Unmarshal([]byte(state), t); err != nil {
		return nil, t.drift("its stored definition is invalid: %v", err)
	}
	return t, nil
}

// Record returns the description for records whose fields have other names than the columns.
func (t *Table) Record(index int, fieldName func(column string) string) *record.Table {
	fields := func(columns []string) (names []string) {
		for _, column := range columns {
			names = append(names, fieldName(column))
		}
		return names
	}
	out := &record.Table{Index: index, Schema: t.Database, Name: t.Table, Key: fields(t.Key), WholeOld: true, Replays: !t.Transactional}
	for _, c := range t.Cascades {
		c.Columns = fields(c.Columns)
		out.Cascades = append(out.Cascades, c)
	}
	return out
}

// DescribeAll calls Describe for each table.
func (c *Conn) DescribeAll(names []mysqllex.Name) (tables []*Table, _ error) {
	for _, name := range names {
		t, err := c.Describe(name)
		if err != nil {
			return nil, err
		}
		tables = append(tables, t)
	}
	return tables, nil
}

// Describe returns a table's current definition. It does not queue behind DDL that waits for a snapshot.
func (c *Conn) Describe(name mysqllex.Name) (*Table, error) {
	created, err := c.Query("SHOW CREATE TABLE " + name.String())
	if pgerr.Is(err, pgerr.FdwError) && strings.Contains(err.Error(), "SHOW VIEW") { // a privilege that only views need
		created, err = [][]string{{name.Table, "CREATE VIEW " + name.String()}}, nil
	}
	if err == nil && c.settings == nil {
		err = c.readSettings()
	}
	if err != nil {
		return nil, err
	}
	t := &Table{Name: name, Definition: created[0][1]}
	rows, err := c.Query("SHOW FULL COLUMNS FROM " + name.String())
	for _, row := range rows {
		column := newColumn(row[0], row[1], row[2])
		column.NotNull, column.Automatic = row[3] == "NO", strings.Contains(row[6], "auto_increment") || strings.Contains(row[6], " GENERATED")
		if mysqllex.Scan(row[1]).Find("COMPRESSED") >= 0 {
			t.obstacle = "has a compressed column"
		}
		if t.Columns = append(t.Columns, column); row[4] == "PRI" {
			t.Key = append(t.Key, column.Name)
		}
	}
	if t.inspect(); c.settings.logsCascades() {
		t.Cascades, t.Parents = nil, nil
	}
	return t, err
}

func (t *Table) inspect() {
	kind, rest := mysqllex.Scan(t.Definition).Object()
	body, options := rest.From(1).Group()
	engine := options.Find("ENGINE") + 2
	t.Transactional, t.Charset = options.Is(engine, "InnoDB", "RocksDB"), options.Value(options.Find("CHARSET")+2)
	for _, item := range body.List() {
		t.inspectItem(item)
	}
	switch {
	case kind != "table":
		t.View, t.obstacle = true, "is a view"
	case options.Find("VERSIONING") >= 0:
		t.obstacle = "is system-versioned"
	case options.Is(engine, "MRG_MyISAM", "FEDERATED", "CONNECT", "SPIDER"):
		t.obstacle = "has its rows in other tables"
	case !t.Transactional && t.Key == nil:
		t.obstacle = "has neither transactions nor a primary key"
	}
}

func (t *Table) inspectItem(item mysqllex.Tokens) {
	if item.Is(0, "UNIQUE") && item.Find("HASH") >= 0 || item.Find("KEY") >= 0 && strings.Contains(item.String(), "((") {
		t.Hidden++
	}
	if item.Is(0, "UNIQUE") {
		columns, _ := item.From(3).Group()
		t.uniques = append(t.uniques, columns.Values())
	}
	action := func(event string) byte {
		if i := item.Find(event); i >= 0 && item.Is(i+1, "CASCADE") {
			return 'c'
		} else if i >= 0 && item.Is(i+2, "NULL") {
			return 'n'
		}
		return 0
	}
	switch {
	case item.Is(0, "PRIMARY"):
		t.KeyName, t.uniques = "PRIMARY", append(t.uniques, t.Key)
	case item.Is(0, "UNIQUE") && t.Key != nil && t.KeyName == "": // the server lists the best key first
		t.KeyName = item.Value(2)
	case item.Is(2, "FOREIGN") && action("DELETE")|action("UPDATE") != 0:
		columns, rest := item.From(4).Group()
		parent, rest := rest.From(1).Name(t.Database)
		referenced, _ := rest.Group()
		t.Parents = append(t.Parents, Reference{parent, referenced.Values()})
		t.Cascades = append(t.Cascades,
			record.Cascade{Name: item.Value(1), Columns: columns.Values(), OnDelete: action("DELETE"), OnUpdate: action("UPDATE")})
	}
}

// Obstacle returns why a table from the catalog cannot be followed, or nil.
func (t *Table) Obstacle() error {
	if t.obstacle != "" {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot follow %s, which %s", t.Name, t.obstacle)
	}
	return nil
}

func (t *Table) checkFollowable(s settings) error {
	if err := t.Obstacle(); err != nil {
		return err
	}
	if s["binlog_row_value_options"] != "" && slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Type.Name == "json" }) {
		return unsuitable("the source needs binlog_row_value_options = '', since %s has a JSON column", t.Name)
	}
	return nil
}

// Scan starts to read all rows of a table, which NextRow returns.
func (c *Conn) Scan(t *Table) error {
	list := make([]string, len(t.Columns))
	for i, column := range t.Columns {
		if list[i] = mysqllex.Quote(column.Name); column.Type.Kind == mysqltype.Float {
			list[i] += " + 0e0" // all digits, as in the log
		}
	}
	return c.start("SELECT " + strings.Join(list, ", ") + " FROM " + t.Name.String())
}
