package contract

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// mayBreak reports whether a statement has changed or dropped something that a promise can rest on.
func mayBreak(c *ext.DDLCommand) bool {
	return slices.ContainsFunc(c.Changed, func(id desc.ID) bool {
		switch o := c.Before.Get(id.Class, id.OID).(type) {
		case *desc.Relation:
			return o.Persistence != desc.Temp && o.Index == nil
		case *desc.Schema:
			return !o.Temp
		case *desc.Type:
			return o.Domain != nil
		}
		return false
	})
}

// enforce is the ext.DDLHook that refuses breaking changes. Session.System reads the latest contracts at any isolation level.
func enforce(s ext.Session, c *ext.DDLCommand) error {
	installed := desc.Lookup{Class: desc.ClassExtension, Name: extension}
	if c.After.Find(installed) == nil || c.Before.Find(installed) == nil || !mayBreak(c) {
		return nil
	}
	all, err := list(s, nil)
	if err != nil {
		return err
	}
	for _, contract := range all {
		for _, p := range contract.Relations {
			what := p.breach(c.Before, c.After)
			if what == "" {
				continue
			}
			e := pgerr.Newf(pgerr.DependentObjectsStillExist, "data contract \"%s\" forbids this change: %s", contract.name, what)
			if len(contract.Consumers) > 0 {
				e.WithDetail("Its consumers are %s.", strings.Join(contract.Consumers, ", "))
			}
			// Else any role could keep the owner of a table from changing it, by a view with a contract.
			if user := s.User().OID; privilege.Inherits(c.Before, user, p.find(c.Before).Owner) || privilege.Inherits(c.Before, contract.role, user) {
				return e.WithHint("Replace the contract with datapunk.create_contract, or drop it with datapunk.drop_contract.")
			}
			e.Severity, e.Code, e.Message = "WARNING", pgerr.Warning, fmt.Sprintf("this change breaks the data contract \"%s\" of another role", contract.name)
			s.Notice(e)
		}
	}
	return nil
}
