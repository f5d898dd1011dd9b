// Package policy manages masks and expiring grants by tag, and explains what a role may do and why. The policies are in the
// catalog (catalog/label), where privilege checks and the binder find them, so no job has to apply or end them.
package policy

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "policy", Views: []ext.View{policiesView, maskedColumnsView},
		BuiltinFunctions: append([]ext.BuiltinFunction{privilegesFunction, explainFunction}, tagFunctions...),
		LabelProviders:   []ext.LabelProvider{{Name: label.PolicyProvider, Check: checkLabel}},
		Settings: []ext.Setting{{Name: visible.Setting, Kind: "enum", Default: "all", Options: []string{"all", "own"}, Context: "superuser",
			About: "With own, the system catalogs show only the objects on which the role has a privilege."}}})
}

func text(name, comment string) ext.Column {
	return ext.Column{Name: name, Type: types.Text, Comment: comment}
}

func required(name, comment string) ext.Parameter {
	return ext.Parameter{Name: name, Type: types.Text, Comment: comment, Required: true}
}

func roleNamed(c catalog.Snapshot, name string) (*desc.Role, error) {
	if r, ok := c.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role); ok {
		return r, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", name)
}

func roleName(c catalog.Snapshot, role types.OID) string {
	if r := c.Role(role); r != nil {
		return r.Name
	}
	return "PUBLIC"
}

var privileges = []struct {
	bit  desc.Privilege
	name string
}{{desc.Select, "SELECT"}, {desc.Insert, "INSERT"}, {desc.Update, "UPDATE"}, {desc.Delete, "DELETE"}, {desc.Truncate, "TRUNCATE"},
	{desc.References, "REFERENCES"}, {desc.Trigger, "TRIGGER"}, {desc.Maintain, "MAINTAIN"}, {desc.Execute, "EXECUTE"}, {desc.Usage, "USAGE"},
	{desc.Create, "CREATE"}, {desc.Connect, "CONNECT"}, {desc.Temporary, "TEMPORARY"}}

func privilegeNames(set desc.Privilege) (names []string) {
	for _, p := range privileges {
		if set&p.bit != 0 {
			names = append(names, p.name)
		}
	}
	return names
}
