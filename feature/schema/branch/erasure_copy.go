package branch

import (
	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/sql/parser"
)

// checkCopyErased refuses a branch that has an erased subject as a template, since the copy would not follow main's receipts.
func checkCopyErased(s ext.Session, c *ext.DDLCommand) error {
	list, err := parser.Parse(c.Text)
	if err != nil || len(list) != 1 {
		return err
	}
	name := ""
	for _, option := range list[0].Node.GetCreatedbStmt().GetOptions() {
		if d := option.GetDefElem(); d.Defname == "template" {
			name = d.GetArg().GetString_().GetSval()
		}
	}
	template := catalog.DatabaseNamed(c.Before, name)
	if template == nil || template.Root == 0 {
		return nil
	}
	r, err := openRepositoryOf(s, template.OID)
	if err != nil {
		return err
	}
	defer r.close()
	if r.catalog, err = engine.SessionOf(s).CatalogOf(template.OID); err != nil {
		return err
	}
	view, err := s.Store().Newest(s.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	subjects, err := r.unerased(state{revision: r.working(), catalog: r.catalog, view: view})
	if len(subjects) == 0 || err != nil {
		return err
	}
	return errState("template \"%s\" has rows of a subject that was erased in the branch %s", name, catalog.MainBranch).
		WithHint("As the owner of the database, run SELECT datapunk.repeat_erasures() in the template.")
}
