package lineage

import (
	"encoding/json"
	"fmt"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/privilege"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

var objectKinds = []ext.ObjectKind{{Name: "edge of lineage", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "datapunk_lineage.edges"},
	Transfer: &ext.ObjectTransfer{Flush: awaitWriter, Export: exportRecords, Import: importRecords}}}

// A data-only dump has the edges but no CREATE EXTENSION, and no user's migration creates an extension that was installed unasked.
// So its COPY installs the extension, as does the ALTER TABLE of --disable-triggers.
var dataOnlyRestores = &ext.UtilityHook{
	Wants: func(statement *pg.Node) bool {
		table := statement.GetAlterTableStmt().GetRelation()
		if load := statement.GetCopyStmt(); load.GetIsFrom() {
			table = load.Relation
		}
		return table.GetSchemaname() == storeExtension && table.GetRelname() == "dumped_objects"
	},
	Run: func(s ext.Session, statement *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
		if err := s.Install(storeExtension); err != nil {
			return "", err
		}
		return next(statement)
	}}

// exported is a record on its way to another catalog, with the names that its ends have in its own.
type exported struct {
	record
	Source *name `json:"source,omitempty"` // nil unless the source exists in the catalog
	Target name  `json:"target"`
}

func exportRecords(x ext.ObjectExport) (rows []ext.Record, err error) {
	c, records := x.Catalog, make([]record, len(x.Rows))
	for i, row := range x.Rows {
		if records[i], err = decodeRecord([]byte(row["edge"])); err != nil {
			return nil, err
		}
	}
	records = settle(c, records, nil)
	slices.SortFunc(records, func(a, b record) int { return a.compare(b.edge) })
	role, hidden := visible.To{Catalog: c, Role: x.Session.User().OID}, 0
	for _, r := range records {
		if x.Relation != 0 && rooted(c, r.To).OID != x.Relation && (r.From.isName() || rooted(c, r.From).OID != x.Relation) {
			continue
		}
		if x.Dump && !r.visibleTo(role) {
			hidden++
			continue
		}
		e := exported{record: r}
		e.Target, _ = nameOf(c, r.To)
		if source, found := nameOf(c, r.From); found {
			e.Source = &source
		}
		if x.Dump {
			e.To.OID, e.From.OID = 0, 0
		}
		rows = append(rows, ext.Record{"edge": textutil.JSON(e)})
	}
	warnLeftOut(x.Session, hidden, "the current role may not see")
	return rows, nil
}

func warnLeftOut(s ext.Session, count int, reason string) {
	if count > 0 {
		s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf("edges of lineage are left out that %s: %d", reason, count)})
	}
}

// visibleTo reports whether a role sees both ends of a settled record.
func (r record) visibleTo(role visible.To) bool {
	from := r.From
	if from.isName() {
		from, _ = r.successor(role.Catalog)
	}
	for _, n := range []node{from, r.To} {
		if n.Class == relationClass && !role.Column(role.Catalog.Relation(n.OID), n.Column) || n.Class == routineClass && !role.Routine(n.OID) {
			return false
		}
	}
	return true
}

// locate finds an end of an exported record. Branches share OIDs, but may number the columns that they have added differently.
func locate(c catalog.Snapshot, n node, m name) (node, bool) {
	if n.OID == 0 || !exists(c, n.dataset()) {
		return m.find(c, n)
	}
	if found, ok := m.columnIn(c.Relation(n.OID)); ok && n.Class == relationClass {
		return found, true
	}
	return n, exists(c, n)
}

func decodeExported(row ext.Record) (e exported, err error) {
	valid := json.Unmarshal([]byte(row["edge"]), &e) == nil && e.Kind <= rowsOnly && e.To.Class == relationClass && e.From.Column >= 0 &&
		len(e.Names) <= maxNames && e.LastRun.Year() > 1 && e.LastRun.Year() < 9999
	if e.From.inCatalog() {
		valid = valid && (e.Source != nil || e.From.OID == 0 && len(e.Names) > 0)
	} else {
		valid = valid && (e.From.Class == fileClass || e.From.Class == modelClass) && e.Source == nil && len(e.Names) == 0 && e.From.OID == 0
	}
	if !valid || e.To.Column < 0 {
		return e, pgerr.New(pgerr.InvalidTextRepresentation, "invalid edge of lineage")
	}
	return e, nil
}

func importRecords(s ext.Session, rows []ext.Record, dump bool) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	var records []record
	lost := 0
	for _, row := range rows {
		e, err := decodeExported(row)
		if err != nil {
			return err
		}
		if dump {
			e.To.OID, e.From.OID = 0, 0
		}
		to, found := locate(c, node{Class: relationClass, OID: e.To.OID, Column: e.To.Column}, e.Target)
		if !found || dump && !privilege.Inherits(c, s.User().OID, c.Relation(to.OID).Owner) {
			lost++
			continue
		}
		if e.To = to; e.Source != nil {
			if from, found := locate(c, e.From, *e.Source); found {
				e.From = from
			} else {
				e.addName(*e.Source)
				e.record = e.byName()
			}
		}
		records = append(records, e.record)
	}
	if dump { // otherwise this branch has dropped the target
		warnLeftOut(s, lost, "lead to a missing relation, or to that of another role")
	}
	if records == nil {
		return nil
	}
	to, err := writableStore(s)
	if err != nil {
		return err
	} else if err := to.put(records); err != nil {
		return err
	}
	recorderOf(s).add(pruneRequest(len(records)))
	return nil
}
