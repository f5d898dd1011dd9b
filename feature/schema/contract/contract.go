// Package contract has data contracts in the Open Data Contract Standard (ODCS). A transaction that breaks the schema of a contract
// cannot commit. Its other rules are tested on request, and those that cannot be are reported as skipped.
package contract

import (
	"cmp"
	"embed"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/safesql"
)

const (
	extension    = "datapunk_contract"
	maxContracts = 1000 // in a database
)

//go:embed *.control *.sql
var scripts embed.FS

var (
	nameParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The contract."}
	textArray     = types.BuiltinNamed("_text")
)

var functions = []ext.BuiltinFunction{
	{OID: 15920, Name: "create_contract", Grantee: ext.Public, Impl: ext.Function(create), Comment: "Puts tables and views of the current role under a data contract.",
		Parameters: []ext.Parameter{nameParameter, {Name: "definition", Type: types.Text, Required: true, Comment: "ODCS version 3, as YAML or JSON."},
			{Name: "or_replace", Type: types.BoolType, Comment: "Whether it replaces a contract of that name; false by default."}}},
	{OID: 15921, Name: "drop_contract", Grantee: ext.Public, Impl: ext.Function(drop), Comment: "Removes a data contract.", Parameters: []ext.Parameter{nameParameter}},
	{OID: 15922, Name: "test_contract", Grantee: ext.Public, Impl: ext.SetFunction(test), Parameters: []ext.Parameter{nameParameter},
		Comment: "Tests the schema, freshness and quality of a contract as its role, and records the status.",
		Columns: []ext.Column{
			{Name: "kind", Type: types.Text, Comment: "schema, quality, freshness or sla."},
			{Name: "element", Type: types.Text, Comment: "The relation or column."},
			{Name: "rule", Type: types.Text, Comment: "What is tested."},
			{Name: "status", Type: types.Text, Comment: "passed, failed, error, or skipped if the rule cannot be tested."},
			{Name: "detail", Type: types.Text, Comment: "What was found."}}},
}

var contractsView = ext.View{OID: 15924, Name: "contracts", Grantee: ext.Public, Rows: contractRows,
	Comment: "The data contracts that the current role may manage, or all of whose columns it sees.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The contract."},
		{Name: "version", Type: types.Text, Comment: "From the definition."},
		{Name: "owner", Type: types.Text, Comment: "The owner in its team, else the team's name, else its role."},
		{Name: "consumers", Type: textArray, Comment: "Its custom property of that name."},
		{Name: "relations", Type: textArray, Comment: "The tables and views."},
		{Name: "status", Type: types.Text, Comment: "passed, failed, error or incomplete (rules were skipped) at the last test; null before the first."},
		{Name: "tested_at", Type: types.Timestamptz, Comment: "When that was."},
		{Name: "role", Type: types.Text, Comment: "Who has created it. Tests run as this role."},
		{Name: "created_at", Type: types.Timestamptz, Comment: "When it was created or replaced."},
		{Name: "definition", Type: types.JSONB, Comment: "The whole document."},
	}}

var metrics = ext.MetricSet{Name: "datapunk_contracts", PerDatabase: true,
	Metrics: []ext.Metric{ext.Gauge.Named("defined", "Data contracts."), ext.Gauge.Named("failing", "Data contracts whose last test failed.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		return extsql.Stored(s, extension, "SELECT count(*), count(*) FILTER (WHERE status IN ('failed', 'error')) FROM datapunk_contract.contracts")
	}}

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Health: health, BuiltinFunctions: functions, Views: []ext.View{contractsView}, DDL: noteBreaches,
		Utility: concurrentDrops, Metrics: []ext.MetricSet{metrics}})
}

// contract is a row of the table, without its document.
type contract struct {
	promises
	name, searchPath string
	role             types.OID
	// edition changes when the contract is replaced.
	edition string
}

func (c *contract) same(other *contract) bool {
	return c.name == other.name && c.edition == other.edition
}

// list returns all contracts, or the one of a name.
func list(s ext.Session, name any) (all []*contract, err error) {
	rows, err := extsql.Stored(s, extension, `SELECT name, search_path, role::oid, promises, extract(epoch FROM created_at)::text,
		CASE WHEN NOT promises ? 'has_keys' THEN definition END FROM datapunk_contract.contracts WHERE $1 IS NULL OR name = $1 ORDER BY 1`, name)
	for _, r := range rows {
		c := new(contract)
		var promises, created, definition string
		if err := r.Scan(&c.name, &c.searchPath, &c.role, &promises, &created, &definition); err != nil {
			return nil, err
		}
		c.edition = created + promises
		if err := json.Unmarshal([]byte(promises), &c.promises); err != nil {
			return nil, pgerr.Newf(pgerr.DataCorrupted, "data contract \"%s\" is damaged: %v", c.name, err)
		}
		if !c.HasKeys {
			c.addKeys(definition)
		}
		all = append(all, c)
	}
	return all, err
}

// addKeys takes the keys and kinds from the document, since earlier releases did not store them. test_contract reports a damaged one.
func (c *contract) addKeys(definition string) {
	if d, err := parse([]byte(definition)); err == nil && len(d.Schema) == len(c.Relations) {
		for i := range d.Schema {
			c.Relations[i].Keys, c.Relations[i].Kind = d.Schema[i].keys(), d.Schema[i].fields.text("physicalType")
		}
	}
}

// ownedBy reports whether a role has the privileges of the contract's.
func (c *contract) ownedBy(s catalog.Snapshot, role types.OID) bool {
	return privilege.Inherits(s, role, c.role)
}

// managedBy also allows the owner of the relations, who may have got them later.
func (c *contract) managedBy(s catalog.Snapshot, role types.OID) bool {
	owned := 0
	for _, p := range c.Relations {
		if r := p.find(s); r != nil && privilege.Inherits(s, role, r.Owner) {
			owned++
		}
	}
	return owned == len(c.Relations) || c.ownedBy(s, role)
}

func (c *contract) visibleTo(v visible.To) bool {
	hidden := func(p relationPromise) bool {
		r := p.find(v.Catalog)
		return !v.Column(r, 0) || slices.ContainsFunc(p.Columns, func(c columnPromise) bool {
			number, _ := r.Column(c.Name)
			return !v.Column(r, number)
		})
	}
	return c.managedBy(v.Catalog, v.Role) || !slices.ContainsFunc(c.Relations, hidden)
}

// find returns a contract for which the current role passes a check.
func find(s ext.Session, name string, may func(*contract, catalog.Snapshot, types.OID) bool) (*contract, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	found, err := list(s, name)
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "data contract \"%s\" does not exist", name)
	case !may(found[0], snapshot, s.User().OID):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of data contract %s", name)
	}
	return found[0], nil
}

// lockOwned returns the relation of an object. It locks the relation and those under it against concurrent DDL, which would not
// see the contract.
func lockOwned(s ext.Session, o *object) (*desc.Relation, catalog.Snapshot, error) {
	for locked := map[types.OID]bool{}; ; {
		r, snapshot, err := ext.Relation(s, o.physical())
		switch {
		case err != nil:
			return nil, nil, err
		case !r.IsTable() && r.View == nil || r.Persistence == desc.Temp || r.OID < desc.FirstUser:
			return nil, nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a user's permanent table or view", r.Name)
		case !privilege.Inherits(snapshot, s.User().OID, r.Owner):
			return nil, nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of relation %s", r.Name)
		case locked[r.OID]:
			return r, snapshot, nil
		}
		locked[r.OID] = true
		if r.Kind == desc.MatView && r.View.Empty { // it cannot be read
			return r, snapshot, nil
		}
		if _, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s LIMIT 0", ext.RelationName(snapshot, r)).String()}); err != nil {
			return nil, nil, err
		}
	}
}

func create(s ext.Session, args ext.Row) (any, error) {
	name := args.Text(0)
	if name == "" || len(name) > 200 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the name of a data contract must have 1 to 200 bytes")
	}
	text, err := toJSON(args.Text(1))
	if err != nil {
		return nil, err
	}
	d, err := parse(text)
	if err != nil {
		return nil, err
	}
	c := &contract{promises: promises{Consumers: d.consumers(), HasKeys: true}}
	for i := range d.Schema {
		r, snapshot, err := lockOwned(s, &d.Schema[i])
		if err != nil {
			return nil, err
		}
		p, err := promise(s, snapshot, r, &d.Schema[i])
		if err != nil {
			return nil, err
		}
		c.Relations = append(c.Relations, p)
	}
	if err := validate(s, c, d); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	if args.Bool(2) {
		if _, err := drop(s, args); err != nil && !pgerr.Is(err, pgerr.UndefinedObject) {
			return nil, err
		}
	}
	encoded, _ := json.Marshal(c.promises) // plain data
	rows, err := s.System(`INSERT INTO datapunk_contract.contracts (name, role, definition, promises, search_path) VALUES ($1, $2, $3::jsonb, $4::jsonb, $5)
		ON CONFLICT (name) DO NOTHING RETURNING (SELECT count(*) FROM datapunk_contract.contracts)`,
		name, s.User().OID, string(text), string(encoded), s.Setting("search_path"))
	switch {
	case err != nil:
		return nil, err
	case rows == nil:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "data contract \"%s\" already exists", name)
	case rows[0].Int(0) >= maxContracts:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d data contracts", maxContracts)
	}
	created, err := list(s, name)
	guardOf(s).created = append(guardOf(s).created, created...)
	return nil, err
}

func drop(s ext.Session, args ext.Row) (any, error) {
	c, err := find(s, args.Text(0), (*contract).managedBy)
	if err != nil {
		return nil, err
	}
	return s.System("DELETE FROM datapunk_contract.contracts WHERE name = $1", c.name)
}

// visibleContracts returns those that the current role sees.
func visibleContracts(s ext.Session) ([]*contract, catalog.Snapshot, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	all, err := list(s, nil)
	v := visible.To{Catalog: snapshot, Role: s.User().OID}
	return slices.DeleteFunc(all, func(c *contract) bool { return !c.visibleTo(v) }), snapshot, err
}

func contractRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	all, _, err := visibleContracts(s)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		found, err := s.System("SELECT status, tested_at, pg_get_userbyid(role), created_at, definition FROM datapunk_contract.contracts WHERE name = $1", c.name)
		if err != nil {
			return nil, err
		} else if found == nil {
			continue
		}
		d, err := parse([]byte(found[0].Text(4)))
		if err != nil {
			return nil, err
		}
		names := sliceutil.Map(c.Relations, func(p relationPromise) string { return p.qualified() })
		rows = append(rows, append(ext.Row{c.name, ext.NullIf(string(d.Version), ""), cmp.Or(d.owner(), found[0].Text(2)),
			textutil.Array(c.Consumers), textutil.Array(names)}, found[0]...))
	}
	return rows, nil
}

// Coverage says that a contract covers a column, or with Column 0 a relation.
type Coverage struct {
	Contract string
	Relation *desc.Relation
	Column   int16
}

// Covered lists what the contracts that the current role sees cover.
func Covered(s ext.Session) (covered []Coverage, err error) {
	all, snapshot, err := visibleContracts(s)
	for _, c := range all {
		for _, p := range c.Relations {
			r := p.find(snapshot)
			if r == nil {
				continue
			}
			covered = append(covered, Coverage{c.name, r, 0})
			for _, promise := range p.Columns {
				if number, column := r.Column(promise.Name); column != nil {
					covered = append(covered, Coverage{c.name, r, number})
				}
			}
		}
	}
	return covered, err
}
