package branch

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

// Configuration tables are the tables of extensions whose rows are dumped, and belong to no ext.ObjectKind. Their rows are merged
// as a whole. A conflict is an error, since either resolution could break the extension's invariants.

// logTables record what has happened in one database.
var logTables = []string{"datapunk_api.usage", "cron.job_run_details"}

func plainName(c catalog.Snapshot, rel *desc.Relation) string {
	return c.Schema(rel.Schema).Name + "." + rel.Name
}

func configurationTables(c catalog.Snapshot) (list []*desc.Relation) {
	for o := range c.All(desc.ClassExtension) {
		for _, dumped := range o.(*desc.Extension).Tables {
			rel := c.Relation(dumped.Relation)
			if withRows(rel) == nil || rel.Kind != desc.Table || slices.Contains(logTables, plainName(c, rel)) {
				continue
			}
			if !ext.KindTable(c.Schema(rel.Schema).Name, rel.Name) || plainName(c, rel) == retainedTable {
				list = append(list, rel)
			}
		}
	}
	return list
}

// configurationWriters plans the changes of configuration tables. It follows the DDL, whose scripts may have written them too.
func (m *merge) configurationWriters() (writers []*tableWriter, err error) {
	if m.configured {
		return nil, nil
	}
	m.configured = true
	for _, p := range pairListed(m.base, m.theirs, configurationTables) {
		if p.to == nil {
			err = m.checkDroppedConfiguration(p.from)
		} else if plainName(m.theirs.catalog, p.to) != retainedTable {
			var w *tableWriter
			if w, err = m.configurationWriter(p); w != nil {
				writers = append(writers, w)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return writers, nil
}

func (m *merge) mergeConfiguration() error {
	writers, err := m.configurationWriters()
	if err != nil {
		return err
	}
	return m.write(writers)
}

// followConfiguration brings in the configuration rows of a commit that a reset has made an ancestor. The next merge would otherwise
// take them for deleted. A branch needs no privilege for that, since a new branch of the commit would have them too.
func (r *repository) followConfiguration(base, target *commit) (err error) {
	if base == nil || base == target {
		return nil
	}
	m := &merge{r: r, overwrites: r.current != r.root}
	for st, rev := range map[*state]revision{&m.base: commitRevision(base), &m.ours: r.working(), &m.theirs: commitRevision(target)} {
		if *st, err = r.open(rev); err != nil {
			return err
		}
	}
	return r.s.WithSettings(losslessText, m.mergeConfiguration)
}

func errConfiguration(c catalog.Snapshot, rel *desc.Relation) *pgerr.Error {
	return errState("cannot merge because both sides have changed table %s", displayName(c, rel)).
		WithHint("It belongs to an extension. Make the rows the same on both sides, or undo the change on one.")
}

func (m *merge) checkDroppedConfiguration(base *desc.Relation) error {
	ours := counterpart(base, m.base.catalog, m.ours.catalog)
	if ours == nil || m.overwrites || m.r.x.Writer.Snapshot().Relation(ours.OID) != nil {
		return nil
	}
	changed, err := m.r.rowsDiffer(m.base, m.ours, relationPair{base, ours})
	if changed {
		return errConfiguration(m.ours.catalog, ours)
	}
	return err
}

// configurationWriter returns nil if there is nothing to write.
func (m *merge) configurationWriter(p relationPair) (*tableWriter, error) {
	ours, target := counterpart(p.to, m.theirs.catalog, m.ours.catalog), counterpart(p.to, m.theirs.catalog, m.r.x.Writer.Snapshot())
	created := p.from == nil && ours == nil && target != nil
	if changed, err := m.r.rowsDiffer(m.base, m.theirs, p); !changed && !created || err != nil {
		return nil, err
	} else if target == nil {
		return nil, errConfiguration(m.theirs.catalog, p.to)
	}
	if err := m.r.s.As(target.Owner, func() error {
		_, err := m.r.s.Run(ext.Query{SQL: "LOCK " + ext.QualifiedName(m.r.x.Writer.Snapshot(), target) + " IN EXCLUSIVE MODE"})
		return err
	}); err != nil {
		return nil, err
	}
	now, err := m.r.open(m.r.working())
	if err != nil {
		return nil, err
	}
	inner := &merge{r: m.r, base: m.base, ours: now, theirs: m.theirs}
	if created { // theirs began with the rows of the same script
		inner.base, p.from = now, target
	}
	if differ, err := m.r.rowsDiffer(now, m.theirs, relationPair{target, p.to}); !differ || err != nil {
		return nil, err
	}
	t, err := inner.newTableMerge(displayName(now.catalog, target), p.from, target, p.to)
	if err != nil {
		return nil, err
	}
	if m.overwrites {
		inner.resolved = map[string]side{t.name: theirSide}
	} else if err := t.checkConfiguration(); err != nil {
		return nil, err
	}
	return inner.newTableWriter(t)
}

// checkConfiguration refuses conflicts, and rows that the role may not write.
func (t *tableMerge) checkConfiguration() error {
	conflict := errConfiguration(t.ours.state.catalog, t.ours.Desc)
	// Without a key, the rows that a script has inserted on both sides would be doubled.
	if !t.changes.sameKey() || t.changes.keyless() && t.base.extensionVersion() != t.theirs.extensionVersion() {
		return conflict
	}
	for e, err := range t.edits() {
		if err != nil {
			return err
		}
		if slices.Equal(e.ours, e.theirs) {
			continue
		}
		if e.conflict || e.base != nil && e.ours != nil && t.anyOurChange(&e) {
			return conflict
		}
		if !t.ours.mayWriteAll() && !(t.ours.ownsRow(e.ours) && t.theirs.ownsRow(e.theirs)) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to merge the rows of table %s", t.name).
				WithHint("The other side has changed this table of an extension. Merge as its owner.")
		}
	}
	return nil
}

func (t *tableState) extensionVersion() string {
	if t != nil {
		if e := system.ExtensionOf(t.state.catalog, t.Desc.ID()); e != nil {
			return e.Version
		}
	}
	return ""
}

// mayWriteAll reports whether the role could make any change to the table by itself.
func (t *tableState) mayWriteAll() bool {
	const needed = desc.Insert | desc.Update | desc.Delete
	c, role := t.r.catalog, t.r.s.User().OID
	held, _ := privilege.Relation(t.Desc).Held(c, role)
	return privilege.Inherits(c, role, t.Desc.Owner) || held&needed == needed && !t.Desc.Secured && len(t.Desc.Triggers) == 0
}

// ownsRow reports whether a row is absent, or has a regrole column "owner" that names a role whose privileges the user has.
func (t *tableState) ownsRow(r row) bool {
	number, column := t.Desc.Column("owner")
	if r == nil || column == nil || column.Type != types.BuiltinNamed("regrole").OID {
		return r == nil
	}
	return slices.ContainsFunc(format.SplitNames(r[number-1].text), func(name string) bool {
		role := t.r.catalog.Find(desc.Lookup{Class: desc.ClassRole, Name: name})
		return role != nil && privilege.Inherits(t.r.catalog, t.r.s.User().OID, role.ID().OID)
	})
}
