package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

const (
	configurationWords = "TEXT SEARCH CONFIGURATION"
	dictionaryWords    = "TEXT SEARCH DICTIONARY"
	templateWords      = "TEXT SEARCH TEMPLATE"
	parserWords        = "TEXT SEARCH PARSER"
)

// qualifiedNewName returns the name and schema of a new object, and checks that the user may create it there.
func (b *Binder) qualifiedNewName(n []*pg.Node) (p desc.Placed, err error) {
	parts := bind.Names(n)
	p.Name = parts[len(parts)-1]
	p.Schema, err = b.creationSchema(rangeVar(parts), false)
	return p, err
}

// createSearchConfig binds CREATE TEXT SEARCH CONFIGURATION.
func (b *Binder) createSearchConfig(n *pg.DefineStmt) (logical.Utility, error) {
	place, err := b.qualifiedNewName(n.Defnames)
	if err != nil {
		return nil, err
	}
	c := &desc.SearchConfig{Placed: place}
	var copied types.OID
	for _, o := range n.Definition {
		if err := checkNames([]*pg.Node{o}); err != nil {
			return nil, err
		}
		var id desc.ID
		switch d := o.GetDefElem(); d.Defname {
		case "parser":
			id, err = b.builtinNamed(desc.ClassTSParser, optionNames(d.Arg))
			c.Parser = id.OID
		case "copy":
			id, err = b.builtinNamed(desc.ClassTSConfig, optionNames(d.Arg))
			copied = id.OID
		default:
			err = pgerr.Newf(pgerr.SyntaxError, "text search configuration parameter \"%s\" not recognized", d.Defname)
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case c.Parser != 0 && copied != 0:
		return nil, pgerr.New(pgerr.SyntaxError, "cannot specify both PARSER and COPY options")
	case copied != 0:
		from := system.SearchConfig(b.Catalog, copied)
		c.Parser, c.Dictionaries = from.Parser, from.Dictionaries
	case c.Parser == 0:
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "text search parser is required")
	}
	return &logical.CreatePlaced{What: configurationWords, Object: c}, nil
}

// createSearchDictionary binds CREATE TEXT SEARCH DICTIONARY.
func (b *Binder) createSearchDictionary(n *pg.DefineStmt) (logical.Utility, error) {
	place, err := b.qualifiedNewName(n.Defnames)
	if err != nil {
		return nil, err
	}
	dictionary := &desc.SearchDictionary{Placed: place}
	var empty error
	for _, o := range n.Definition {
		d := o.GetDefElem()
		if d.Arg == nil {
			empty = cmp.Or(empty, error(pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)))
			if d.Defname == "template" {
				return nil, empty
			}
			continue
		}
		if d.Defname != "template" {
			dictionary.Options = append(dictionary.Options, searchOption(d))
			continue
		}
		id, err := b.builtinNamed(desc.ClassTSTemplate, optionNames(d.Arg))
		if err != nil {
			return nil, err
		}
		dictionary.Template = id.OID
	}
	if dictionary.Template == 0 {
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "text search template is required")
	}
	if empty != nil {
		return nil, empty
	}
	return &logical.CreatePlaced{What: dictionaryWords, Object: dictionary}, nil
}

// createSearchTemplate binds CREATE TEXT SEARCH TEMPLATE. An extension must have registered the implementation under the name
// of its lexize function.
func (b *Binder) createSearchTemplate(n *pg.DefineStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create text search templates")
	}
	place, err := b.qualifiedNewName(n.Defnames)
	if err != nil {
		return nil, err
	}
	t := &desc.SearchTemplate{Placed: place}
	for _, o := range n.Definition {
		d := o.GetDefElem()
		if err := checkNames([]*pg.Node{o}); err != nil {
			return nil, err
		}
		args := []*types.Type{types.Internal}
		switch d.Defname {
		case "init":
		case "lexize":
			args = append(args, types.Internal, types.Internal, types.Internal)
		default:
			return nil, pgerr.Newf(pgerr.SyntaxError, "text search template parameter \"%s\" not recognized", d.Defname)
		}
		fn, err := b.LookupExactFunction(optionNames(d.Arg), args)
		if err != nil {
			return nil, err
		}
		if d.Defname == "init" {
			t.Init = fn.OID
		} else {
			t.Lexize, t.Lexemes = fn.OID, fn.Source
		}
	}
	if t.Lexize == 0 {
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "text search template lexize method is required")
	}
	return &logical.CreatePlaced{What: templateWords, Object: t}, nil
}

type parserFunction struct {
	option, source string
	args           int // of type internal, but for one
}

// parserFunctions lists the functions of the only text search parser, by their option names in CREATE TEXT SEARCH PARSER.
var parserFunctions = []parserFunction{{"start", "prsd_start", 2}, {"gettoken", "prsd_nexttoken", 3}, {"end", "prsd_end", 1}, {"headline", "prsd_headline", 3}, {"lextypes", "prsd_lextype", 1}}

// createSearchParser binds CREATE TEXT SEARCH PARSER, which must name the functions of the built-in parser.
func (b *Binder) createSearchParser(n *pg.DefineStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create text search parsers")
	}
	place, err := b.qualifiedNewName(n.Defnames)
	if err != nil {
		return nil, err
	}
	p := &desc.SearchParser{Placed: place}
	for _, o := range n.Definition {
		d := o.GetDefElem()
		if err := checkNames([]*pg.Node{o}); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(parserFunctions, func(f parserFunction) bool { return f.option == d.Defname })
		if i < 0 {
			return nil, pgerr.Newf(pgerr.SyntaxError, "text search parser parameter \"%s\" not recognized", d.Defname)
		}
		args := slices.Repeat([]*types.Type{types.Internal}, parserFunctions[i].args)
		switch d.Defname {
		case "start":
			args[1] = types.Int4
		case "headline":
			args[2] = types.Builtin(types.OIDTsquery)
		}
		fn, err := b.LookupExactFunction(optionNames(d.Arg), args)
		if err != nil {
			return nil, err
		}
		if fn.Source != parserFunctions[i].source {
			return nil, pgerr.Unsupported("a text search parser with function %s", fn.Name)
		}
		p.Functions[i] = fn.OID
	}
	for i, f := range parserFunctions {
		if p.Functions[i] == 0 && f.option != "headline" {
			return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "text search parser %s method is required", f.option)
		}
	}
	return &logical.CreatePlaced{What: parserWords, Object: p}, nil
}

func searchOption(d *pg.DefElem) desc.SearchOption {
	return desc.SearchOption{Name: d.Defname, Value: optionText(d.Arg), Number: d.Arg.GetInteger() != nil || d.Arg.GetFloat() != nil}
}

// alterSearchDictionary binds ALTER TEXT SEARCH DICTIONARY, which sets options, or removes those without a value. It creates
// the dictionary again, so its files are reread.
func (b *Binder) alterSearchDictionary(n *pg.AlterTSDictionaryStmt) (logical.Utility, error) {
	id, err := b.builtinNamed(desc.ClassTSDictionary, bind.Names(n.Dictname))
	return &logical.AlterPlaced{What: dictionaryWords, Object: id, Change: func(o desc.PlacedObject) error {
		dictionary := o.(*desc.SearchDictionary)
		options := slices.Clone(dictionary.Options)
		for _, o := range n.Options {
			d := o.GetDefElem()
			options = slices.DeleteFunc(options, func(old desc.SearchOption) bool { return old.Name == d.Defname })
			if d.Arg != nil {
				options = append(options, searchOption(d))
			}
		}
		dictionary.Options = options
		return nil
	}}, err
}

// alterSearchConfig binds ALTER TEXT SEARCH CONFIGURATION.
func (b *Binder) alterSearchConfig(n *pg.AlterTSConfigurationStmt) (logical.Utility, error) {
	id, err := b.builtinNamed(desc.ClassTSConfig, bind.Names(n.Cfgname))
	return &logical.AlterPlaced{What: configurationWords, Object: id, Change: func(o desc.PlacedObject) error {
		return b.changeMapping(o.(*desc.SearchConfig), n)
	}}, err
}

// changeMapping changes a configuration's mapping from token types to dictionaries.
func (b *Binder) changeMapping(c *desc.SearchConfig, n *pg.AlterTSConfigurationStmt) error {
	var kinds []int
	for _, name := range bind.Names(n.Tokentype) {
		kind := slices.IndexFunc(analyze.Kinds[:], func(k [2]string) bool { return k[0] == name })
		if kind < 0 {
			return pgerr.Newf(pgerr.InvalidParameterValue, "token type \"%s\" does not exist", name)
		}
		kinds = append(kinds, kind+1)
	}
	if n.Kind == pg.AlterTSConfigType_ALTER_TSCONFIG_DROP_MAPPING {
		for _, kind := range kinds {
			missing := "mapping for token type \"" + analyze.Kinds[kind-1][0] + "\""
			switch _, there := c.Dictionaries[kind]; {
			case there:
				delete(c.Dictionaries, kind)
			case !n.MissingOk:
				return pgerr.Newf(pgerr.UndefinedObject, "%s does not exist", missing)
			default:
				b.Noticef(pgerr.SuccessfulCompletion, "%s does not exist, skipping", missing)
			}
		}
		return nil
	}
	var dictionaries []types.OID
	for _, d := range n.Dicts {
		id, err := b.builtinNamed(desc.ClassTSDictionary, bind.Names(d.GetList().GetItems()))
		if err != nil {
			return err
		}
		dictionaries = append(dictionaries, id.OID)
	}
	if n.Replace {
		for kind, list := range c.Dictionaries {
			if kinds != nil && !slices.Contains(kinds, kind) {
				continue
			}
			list = slices.Clone(list)
			for i := range list {
				if list[i] == dictionaries[0] {
					list[i] = dictionaries[1]
				}
			}
			c.Dictionaries[kind] = list
		}
		return nil
	}
	if c.Dictionaries == nil {
		c.Dictionaries = map[int][]types.OID{}
	}
	for i, kind := range kinds {
		if _, there := c.Dictionaries[kind]; there && !n.Override || slices.Contains(kinds[:i], kind) {
			return pgerr.New(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"pg_ts_config_map_index\"").
				WithDetail("Key (mapcfg, maptokentype, mapseqno)=(%d, %d, 1) already exists.", c.OID, kind)
		}
		c.Dictionaries[kind] = dictionaries
	}
	return nil
}

// dropSearch binds DROP for text search objects, conversions and access methods. Each kind has built-in and user-defined
// instances.
func (b *Binder) dropSearch(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	class := builtinKinds[n.RemoveType]
	d.What = objectWord(n.RemoveType)
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().GetItems())
		if o.GetString_() != nil {
			parts = []string{o.GetString_().Sval}
		}
		id, err := b.builtinNamed(class, parts)
		switch {
		case err != nil && n.MissingOk:
			d.Missing = append(d.Missing, strings.TrimSuffix(pgerr.Of(err).Message, " does not exist"))
		case err != nil:
			return nil, err
		case id.OID < desc.FirstUser:
			word := system.Kinds[class].Word
			return nil, b.pinned(word, strings.Join(parts, "."), word+" "+parts[len(parts)-1])
		default:
			d.Objects = append(d.Objects, id)
		}
	}
	return d, nil
}
