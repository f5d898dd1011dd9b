package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Tablespace returns the OID of the tablespace that a statement names, or 0 if it names none.
func (b *Binder) Tablespace(name string) (types.OID, error) {
	if name == "" {
		return 0, nil
	}
	id, err := b.builtinNamed(desc.ClassTablespace, []string{name})
	return id.OID, err
}

func (b *Binder) createTablespace(n *pg.CreateTableSpaceStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create tablespace \"%s\"", n.Tablespacename).
			WithHint("Must be superuser to create a tablespace.")
	}
	c := &logical.CreateTablespace{Location: n.Location}
	c.Name = n.Tablespacename
	var err error
	if n.Owner != nil {
		if c.Owner, err = b.role(n.Owner); err != nil {
			return nil, err
		}
	}
	if c.Options, err = storageParameters('T', n.Options); err != nil {
		return nil, err
	}
	return c, checkStorageClass(c.Location, c.Options)
}

const storageClass = "storage_class"

// checkStorageClass accepts the S3 storage classes whose objects can be read without being restored first.
func checkStorageClass(location string, options []string) error {
	classes := []string{"STANDARD", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR", "REDUCED_REDUNDANCY"}
	for _, o := range options {
		switch class, ok := strings.CutPrefix(o, storageClass+"="); {
		case ok && !strings.HasPrefix(location, "s3://"):
			return pgerr.New(pgerr.InvalidParameterValue, "parameter \"storage_class\" requires an s3:// location")
		case ok && !slices.Contains(classes, strings.ToUpper(class)):
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"storage_class\": %s", class).
				WithDetail("Valid values are %s.", strings.Join(classes, ", "))
		}
	}
	return nil
}

func (b *Binder) alterTablespace(n *pg.AlterTableSpaceOptionsStmt) (logical.Utility, error) {
	id, err := b.builtinNamed(desc.ClassTablespace, []string{n.Tablespacename})
	if err != nil {
		return nil, err
	}
	if id.OID < desc.FirstUser {
		return nil, pgerr.Unsupported("ALTER TABLESPACE %s SET", n.Tablespacename)
	}
	var options []string
	for _, o := range n.Options {
		d := o.GetDefElem()
		if n.IsReset && d.Arg != nil {
			return nil, pgerr.New(pgerr.SyntaxError, "RESET must not include values for parameters")
		}
		options = append(options, d.Defname)
	}
	if !n.IsReset {
		if options, err = storageParameters('T', n.Options); err != nil {
			return nil, err
		}
	}
	return &logical.AlterPlain{What: "TABLESPACE", Object: id, Change: func(o desc.PlainObject) error {
		t := o.(*desc.Tablespace)
		t.Options = slices.Clone(t.Options)
		for _, o := range options {
			name, _, _ := strings.Cut(o, "=")
			t.Options = slices.DeleteFunc(t.Options, func(old string) bool { return strings.HasPrefix(old, name+"=") })
			if !n.IsReset {
				t.Options = append(t.Options, o)
			}
		}
		return checkStorageClass(t.Location, t.Options)
	}}, nil
}

func (b *Binder) dropTablespace(n *pg.DropTableSpaceStmt) (logical.Utility, error) {
	d := &logical.DropTablespace{}
	id, err := b.builtinNamed(desc.ClassTablespace, []string{n.Tablespacename})
	if err != nil && n.MissingOk {
		d.Missing = "tablespace \"" + n.Tablespacename + "\""
		return d, nil
	}
	if id.OID != 0 && id.OID < desc.FirstUser {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for tablespace %s", n.Tablespacename)
	}
	d.Space = id.OID
	return d, err
}

// moveAll binds ALTER … ALL IN TABLESPACE.
func (b *Binder) moveAll(n *pg.AlterTableMoveAllStmt) (logical.Utility, error) {
	m := &logical.MoveAll{What: relationKeywords[n.Objtype].word, Kind: relationKeywords[n.Objtype].kind, FromName: n.OrigTablespacename, NoWait: n.Nowait}
	var err error
	if m.From, err = b.Tablespace(n.OrigTablespacename); err != nil {
		return nil, err
	}
	if m.To, err = b.Tablespace(n.NewTablespacename); err != nil {
		return nil, err
	}
	m.Owners, err = b.roles(n.Roles)
	return m, err
}
