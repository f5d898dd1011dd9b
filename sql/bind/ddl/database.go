package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createDatabase binds CREATE DATABASE.
func (b *Binder) createDatabase(n *pg.CreatedbStmt) (logical.Utility, error) {
	c := &logical.CreateDatabase{Template: desc.TemplateDatabase}
	c.Database = desc.Database{Name: n.Dbname, Owner: b.User}
	template, encoding := "template1", "UTF8"
	localeOptions := map[string]string{}
	for _, o := range n.Options {
		d := o.GetDefElem()
		text := optionText(d.Arg)
		if d.Arg == nil || localeOption(&c.Database, localeOptions, d) { // nil is DEFAULT
			continue
		}
		switch d.Defname {
		case "template":
			template = text
		case "owner":
			oid, err := b.role(&pg.RoleSpec{Roletype: pg.RoleSpecType_ROLESPEC_CSTRING, Rolename: text})
			if err != nil {
				return nil, err
			}
			c.Database.Owner = oid
		case "encoding":
			if e := strings.ToUpper(strings.ReplaceAll(text, "-", "")); e != "UTF8" && e != "UNICODE" && text != "6" {
				encoding = e
			}
		case "strategy", "collation_version", "oid": // without effect here
		case "tablespace":
			space, err := b.Tablespace(text)
			if err != nil {
				return nil, err
			}
			c.Database.Space = space
		default:
			set, err := databaseOption(d)
			if err != nil {
				return nil, err
			}
			set(&c.Database)
		}
	}
	from, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassDatabase, Name: template}).(*desc.Database)
	if !ok {
		return nil, pgerr.Newf(pgerr.UndefinedDatabase, "template database \"%s\" does not exist", template)
	}
	if encoding != "UTF8" {
		return nil, otherEncoding(encoding, template)
	}
	c.Template, from = from.OID, system.AppliedLocale(from, b.Catalog.Level())
	if c.Database.Collate == "" {
		c.Database.Collate = from.Collate
	}
	if c.Database.Ctype == "" {
		c.Database.Ctype = from.Ctype
	}
	if err := setDatabaseProvider(&c.Database, localeOptions, from); err != nil {
		return nil, err
	}
	return c, nil
}

// localeOption records an option if it concerns the locale, and reports whether it does.
func localeOption(db *desc.Database, options map[string]string, d *pg.DefElem) bool {
	text := optionText(d.Arg)
	switch d.Defname {
	case "lc_collate":
		db.Collate = libcLocale(text)
	case "lc_ctype":
		db.Ctype = libcLocale(text)
	case "locale":
		db.Collate, db.Ctype = libcLocale(text), libcLocale(text)
	case "locale_provider", "builtin_locale", "icu_locale", "icu_rules":
	default:
		return false
	}
	options[d.Defname] = text
	return true
}

// otherEncoding rejects an encoding other than UTF8. PostgreSQL allows one only with template0.
func otherEncoding(encoding, template string) error {
	if template == "template0" {
		return pgerr.Unsupported("a database with encoding %s", encoding).WithHint("Use UTF8. Clients and dumps may have another client_encoding.")
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "new encoding (%s) is incompatible with the encoding of the template database (UTF8)", encoding).
		WithHint("Use the same encoding as in the template database, or use template0 as template.")
}

// databaseOption parses an option that CREATE DATABASE and ALTER DATABASE share.
func databaseOption(d *pg.DefElem) (func(*desc.Database), error) {
	text := optionText(d.Arg)
	on := d.Arg.GetBoolean().GetBoolval() || text == "true" && d.Arg.GetBoolean() == nil
	switch d.Defname {
	case "connection_limit":
		limit := d.Arg.GetInteger().GetIval()
		if limit < -1 {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid connection limit: %d", limit)
		}
		return func(x *desc.Database) {
			if x.ConnLimit = &limit; limit < 0 {
				x.ConnLimit = nil
			}
		}, nil
	case "is_template":
		return func(x *desc.Database) { x.Template = on }, nil
	case "allow_connections":
		return func(x *desc.Database) { x.NoConnect = !on }, nil
	}
	return nil, pgerr.Newf(pgerr.SyntaxError, "option \"%s\" not recognized", d.Defname)
}

func (b *Binder) alterDatabase(n *pg.AlterDatabaseStmt) (logical.Utility, error) {
	db, err := b.database(n.Dbname)
	if err != nil {
		return nil, err
	}
	var list []func(*desc.Database)
	a := &logical.AlterDatabase{Database: db.OID}
	db = system.AppliedLocale(db, b.Catalog.Level())
	locale, localeOptions := desc.Database{Collate: db.Collate, Ctype: db.Ctype}, map[string]string{}
	for _, o := range n.Options {
		if d := o.GetDefElem(); d.Arg != nil && localeOption(&locale, localeOptions, d) {
			continue
		} else if d.Defname == "tablespace" {
			if a.Space, err = b.Tablespace(optionText(d.Arg)); err != nil {
				return nil, err
			}
			continue
		}
		set, err := databaseOption(o.GetDefElem())
		if err != nil {
			return nil, err
		}
		list = append(list, set)
	}
	if a.Locale = len(localeOptions) > 0; a.Locale {
		if err := setDatabaseProvider(&locale, localeOptions, db); err != nil {
			return nil, err
		}
		list = append(list, func(d *desc.Database) {
			d.Collate, d.Ctype, d.Builtin, d.Collation = locale.Collate, locale.Ctype, locale.Builtin, locale.Collation
		})
	}
	a.Change = func(d *desc.Database) {
		for _, set := range list {
			set(d)
		}
	}
	return a, nil
}

func (b *Binder) dropDatabase(n *pg.DropdbStmt) (logical.Utility, error) {
	d := &logical.DropDatabase{}
	for _, o := range n.Options {
		if d.Force = o.GetDefElem().Defname == "force"; !d.Force {
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized DROP DATABASE option \"%s\"", o.GetDefElem().Defname)
		}
	}
	db, err := b.database(n.Dbname)
	if err != nil {
		if n.MissingOk {
			d.Missing = "database \"" + n.Dbname + "\""
			return d, nil
		}
		return nil, err
	}
	d.Database = db.OID
	return d, nil
}
