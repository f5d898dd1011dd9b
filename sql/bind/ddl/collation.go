package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createCollation binds CREATE COLLATION. The locale selects the existing collation whose order it takes.
func (b *Binder) createCollation(n *pg.DefineStmt) (logical.Utility, error) {
	c := &logical.CreateCollation{IfNotExists: n.IfNotExists}
	parts := bind.Names(n.Defnames)
	var err error
	if c.Collation.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
		return nil, err
	}
	c.Collation.Name = parts[len(parts)-1]
	given := map[string]*pg.DefElem{}
	for _, o := range n.Definition {
		d := o.GetDefElem()
		if !slices.Contains([]string{"from", "locale", "lc_collate", "lc_ctype", "provider", "deterministic", "version", "rules"}, d.Defname) {
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "collation attribute \"%s\" not recognized", d.Defname)
		}
		if given[d.Defname] != nil {
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		given[d.Defname] = d
	}
	conflict := func(detail string) error {
		return pgerr.New(pgerr.SyntaxError, "conflicting or redundant options").WithDetail("%s", detail)
	}
	switch {
	case given["locale"] != nil && (given["lc_collate"] != nil || given["lc_ctype"] != nil):
		return nil, conflict("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.")
	case given["from"] != nil && len(given) > 1:
		return nil, conflict("FROM cannot be specified together with any other options.")
	case given["from"] != nil:
		from, err := b.Collation(optionNames(given["from"].Arg), -1)
		if err != nil {
			return nil, err
		}
		if types.IsDefaultCollation(from) {
			return nil, pgerr.New(pgerr.InvalidObjectDefinition, "collation \"default\" cannot be copied")
		}
		return c, b.likeCollation(&c.Collation, from)
	}
	return c, b.localeOf(&c.Collation, given)
}

// likeCollation makes a collation a copy of another.
func (b *Binder) likeCollation(c *desc.Collation, from types.OID) error {
	if old, ok := b.Catalog.Get(desc.ClassCollation, from).(*desc.Collation); ok {
		c.Like, c.Provider, c.Encoding, c.Collate, c.Ctype, c.Locale = old.Like, old.Provider, old.Encoding, old.Collate, old.Ctype, old.Locale
		c.Loose, c.Version, c.Tag = old.Loose, old.Version, old.Tag
		return nil
	}
	for _, old := range b.Collations().All() {
		if types.OID(old.OID) == from {
			known := func(field string) string { return strings.TrimPrefix(field, `\N`) }
			c.Like, c.Provider, c.Encoding, c.Collate, c.Ctype, c.Locale = from, old.Provider, old.Encoding, known(old.Collate), known(old.Ctype), known(old.ICULocale)
			c.Version = collate.VersionOf(old.OID)
		}
	}
	return nil
}

// localeOf finds the collation whose order a locale has.
func (b *Binder) localeOf(c *desc.Collation, given map[string]*pg.DefElem) error {
	text := func(name string) (string, bool) {
		if d := given[name]; d != nil {
			return optionText(d.Arg), true
		}
		return optionText(nil), false
	}
	provider, chosen := text("provider")
	switch strings.ToLower(provider) {
	case "icu":
		c.Provider, c.Encoding = 'i', -1
	case "builtin":
		c.Provider, c.Encoding = 'b', 6
	case "libc":
		c.Provider, c.Encoding = 'c', 6
	default:
		if chosen {
			return pgerr.Newf(pgerr.InvalidObjectDefinition, "unrecognized collation provider: %s", provider)
		}
		c.Provider, c.Encoding = 'c', 6
	}
	if d := given["deterministic"]; d != nil {
		on, err := boolOption(d)
		switch {
		case err != nil:
			return err
		case !on && c.Provider != 'i':
			return pgerr.New(pgerr.FeatureNotSupported, "nondeterministic collations not supported with this provider")
		}
		c.Loose = !on
	}
	locale, there := text("locale")
	rules, tailored := text("rules")
	switch {
	case c.Provider != 'c' && !there:
		return pgerr.New(pgerr.InvalidObjectDefinition, "parameter \"locale\" must be specified")
	case tailored && c.Provider != 'i':
		return errRulesNeedICU()
	case tailored && rules != "":
		return pgerr.Unsupported("a collation with ICU rules")
	case c.Provider != 'c':
		set := b.setICULocale
		if c.Provider == 'b' {
			set = setBuiltinLocale
		}
		err := set(c, locale)
		if version, ok := text("version"); ok {
			c.Version = version
		}
		return err
	}
	c.Collate, c.Ctype = locale, locale
	for _, p := range []struct {
		name string
		to   *string
	}{{"lc_collate", &c.Collate}, {"lc_ctype", &c.Ctype}} {
		if value, ok := text(p.name); ok {
			*p.to = value
		} else if !there {
			return pgerr.Newf(pgerr.InvalidObjectDefinition, "parameter \"%s\" must be specified", p.name)
		}
	}
	for _, value := range []string{c.Collate, c.Ctype} {
		like, ok := b.Collations().Located(value)
		if !ok {
			return pgerr.Newf(pgerr.InvalidParameterValue, "could not create locale \"%s\": No such file or directory", value).
				WithDetail("The operating system could not find any locale data for the locale name \"%s\".", value)
		}
		if c.Like == 0 {
			c.Like, c.Version = types.OID(like), collate.VersionOf(like)
		}
	}
	return nil
}

// dropCollations binds DROP COLLATION.
func (b *Binder) dropCollations(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = "COLLATION"
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().GetItems())
		oid, err := b.Collation(parts, -1)
		switch {
		case err != nil && n.MissingOk:
			d.Missing = append(d.Missing, "collation \""+strings.Join(parts, ".")+"\"")
		case err != nil:
			return nil, err
		case oid < desc.FirstUser:
			return nil, b.pinned("collation", strings.Join(parts, "."), "collation "+format.QuoteIdent(b.CollationName(oid)))
		default:
			d.Objects = append(d.Objects, desc.ID{Class: desc.ClassCollation, OID: oid})
		}
	}
	return d, nil
}

// refreshCollation binds ALTER COLLATION … REFRESH VERSION. Collation versions are recorded per index.
func (b *Binder) refreshCollation(n *pg.AlterCollationStmt) (logical.Utility, error) {
	oid, err := b.Collation(bind.Names(n.Collname), -1)
	return &logical.RefreshCollation{Collation: oid}, err
}

// indeterminateCollation returns the error for a column or key that would be stored without a collation.
func (b *Binder) indeterminateCollation(code pgerr.Code, what string, t *types.Type) error {
	return pgerr.Newf(code, "no collation was derived for %s with collatable type %s", what, b.FormatType(t)).
		WithHint("Use the COLLATE clause to set the collation explicitly.")
}
