package resource

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/server/resource/governor"
	"datapunk/types"
)

const (
	maxGroups     = 1000
	maxNameLength = 63 - len(governor.GroupPrefix) // pg_dumpall writes the setting as one identifier
)

// options are the parameters after the name, and the settings that they stand for.
var options = []struct {
	name, setting string
	typ           *types.Type
}{
	{"cpu_share", governor.CPUShare, types.Int4},
	{"memory", governor.MaxMemory, types.Text},
	{"max_concurrency", governor.MaxConcurrency, types.Int4},
	{"max_queued", governor.MaxQueued, types.Int4},
	{"queue_timeout", governor.QueueTimeout, types.Text},
	{"runaway", governor.Runaway, types.Text},
	{"action", governor.RunawayAction, types.Text},
	{"max_qps", governor.MaxQPS, types.Float8},
	{"max_ingest_bytes", governor.MaxIngestBytes, types.Text},
	{"max_storage", governor.MaxStorage, types.Text},
}

var nameParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "Lower-case letters, digits and underscores."}

func parameters() []ext.Parameter {
	list := []ext.Parameter{nameParameter}
	for _, o := range options {
		list = append(list, ext.Parameter{Name: o.name, Type: o.typ, Comment: "As the setting " + o.setting + "."})
	}
	return list
}

var (
	createFunction = ext.BuiltinFunction{OID: 15772, Name: "create_resource_group", Parameters: parameters(), Impl: ext.Function(create),
		Comment: "Creates a set of limits that several roles and databases share."}
	alterFunction = ext.BuiltinFunction{OID: 15773, Name: "alter_resource_group", Parameters: parameters(), Impl: ext.Function(alter),
		Comment: "Changes the given limits of a resource group."}
	dropFunction = ext.BuiltinFunction{OID: 15774, Name: "drop_resource_group", Impl: ext.Function(drop),
		Parameters: []ext.Parameter{nameParameter, {Name: "if_exists", Type: types.BoolType, Comment: "A missing group is no error."}},
		Comment:    "Drops a resource group that has no members."}
)

func create(s ext.Session, args ext.Row) (any, error) {
	name := args.Text(0)
	if name == "" || len(name) > maxNameLength || name[0] <= '9' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_0123456789") != "" {
		return nil, pgerr.Newf(pgerr.InvalidName, `invalid resource group name "%s"`, name).
			WithHint("Use up to %d lower-case letters, digits and underscores, and no digit first.", maxNameLength)
	}
	snapshot, existing, err := lookUp(s, name)
	switch {
	case err != nil:
		return nil, err
	case existing != nil:
		return nil, pgerr.Newf(pgerr.DuplicateObject, `resource group "%s" already exists`, name)
	case len(governorOf(s).Groups(snapshot)) >= maxGroups:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "there can be at most %d resource groups", maxGroups)
	}
	return "", save(s, &governor.Group{Name: name, Holder: snapshot.Role(desc.Superuser).Name}, args[1:])
}

func alter(s ext.Session, args ext.Row) (any, error) {
	_, group, err := lookUp(s, args.Text(0))
	if err != nil {
		return nil, err
	} else if group == nil {
		return nil, governor.UndefinedGroup(args.Text(0))
	}
	return "", save(s, group, args[1:])
}

func drop(s ext.Session, args ext.Row) (any, error) {
	snapshot, group, err := lookUp(s, args.Text(0))
	if err != nil || group == nil && args.Bool(1) {
		return "", err
	} else if group == nil {
		return nil, governor.UndefinedGroup(args.Text(0))
	}
	if members := governorOf(s).Members(snapshot)[group.Name]; len(members) > 0 {
		return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, `cannot drop resource group "%s" because it is used by %s`, group.Name, members[0]).
			WithHint("Reset %s first.", governor.ResourceGroup)
	}
	return "", alterHolder(s, group, "RESET", "")
}

// lookUp locks the definitions against concurrent changes, and returns a group or nil.
func lookUp(s ext.Session, name string) (catalog.Snapshot, *governor.Group, error) {
	if err := engine.SessionOf(s).LockResourceGroups(); err != nil {
		return nil, nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	return snapshot, governorOf(s).Group(snapshot, name), nil
}

// save stores a group with the options that are not null.
func save(s ext.Session, group *governor.Group, values ext.Row) error {
	for i, o := range options {
		text, _, given := ext.TextOf(values[i])
		if !given {
			continue
		}
		value, err := governorOf(s).Normalize(o.setting, text)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(group.Config, func(entry string) bool { return strings.HasPrefix(entry, o.setting+"=") })
		group.Config = append(others, o.setting+"="+value)
	}
	return alterHolder(s, group, "SET", " = "+ext.QuoteLiteral(strings.Join(group.Config, " ")))
}

func alterHolder(s ext.Session, group *governor.Group, verb, value string) error {
	return s.As(desc.Superuser, func() error {
		_, err := s.Run(ext.Query{SQL: "ALTER ROLE " + ext.QuoteName(group.Holder) + " " + verb + " " + ext.QuoteName(governor.GroupPrefix+group.Name) + value})
		return err
	})
}
