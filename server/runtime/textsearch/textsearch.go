// Package textsearch builds and caches text search configurations and dictionaries from the catalog, and implements
// tsvector_update_trigger.
package textsearch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/op"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/compat"
	"datapunk/internal/ctype"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/fulltext"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Loader implements function.Search.
type Loader struct{ env *stmtenv.Env }

// New returns the Loader of a session.
func New(env *stmtenv.Env) Loader { return Loader{env} }

var _ function.Search = Loader{}

// Current is default_text_search_config.
func (f Loader) Current() (types.OID, error) {
	name := setting.DefaultTextSearchConfig.In(f.env)
	if builtin, ok := strings.CutPrefix(name, "pg_catalog."); ok { // it is asked for each row
		if oid := system.Named(desc.ClassTSConfig, builtin); oid != 0 {
			return oid, nil
		}
	}
	return introspect.New(f.env).RegIn("regconfig", name)
}

// The process-wide caches, by cacheKey. An entry is valid while its descriptors are unchanged.
var dictionaries, configurations sync.Map

// lastBuiltin is the built-in configuration that was last found in configurations. Functions ask for it for each row.
var lastBuiltin atomic.Pointer[cachedConfiguration]

type cacheKey struct {
	oid  types.OID
	kind ctype.Kind
}

func (f Loader) key(oid types.OID) cacheKey { return cacheKey{oid, dictionarySource(f).Ctype()} }

type (
	cachedDictionary struct {
		of   *desc.SearchDictionary
		made *analyze.Dictionary
	}
	cachedConfiguration struct {
		key   cacheKey
		of    *desc.SearchConfig
		parts []*analyze.Dictionary
		made  *analyze.Configuration
	}
)

// Dictionary returns a dictionary by OID.
func (f Loader) Dictionary(oid types.OID) (*analyze.Dictionary, error) {
	var of *desc.SearchDictionary // nil for built-in dictionaries, which never change
	snapshot, err := f.env.Catalog()
	if err != nil {
		return nil, err
	}
	if oid >= desc.FirstUser {
		of, _ = snapshot.Get(desc.ClassTSDictionary, oid).(*desc.SearchDictionary)
	}
	if d, ok := dictionaries.Load(f.key(oid)); ok && d.(cachedDictionary).of == of {
		return d.(cachedDictionary).made, nil
	}
	from := system.SearchDictionary(snapshot, oid)
	if from == nil {
		return nil, pgerr.Newf(pgerr.InternalError, "cache lookup failed for text search dictionary %d", oid)
	}
	d, err := f.make(from)
	if err != nil {
		return nil, err
	}
	d.ID = uint32(oid)
	dictionaries.Store(f.key(oid), cachedDictionary{of, d})
	return d, nil
}

func (f Loader) make(of *desc.SearchDictionary) (*analyze.Dictionary, error) {
	options := sliceutil.Map(of.Options, func(o desc.SearchOption) analyze.Option { return analyze.Option{Name: o.Name, Value: o.Value} })
	snapshot, err := f.env.Catalog()
	if err != nil {
		return nil, err
	}
	return analyze.New(system.SearchTemplate(snapshot, of.Template), options, dictionarySource(f))
}

// Check validates a dictionary. A missing stemmer is accepted, since PostgreSQL's built-in dictionaries need that; using it fails.
func (f Loader) Check(of *desc.SearchDictionary) error {
	_, err := f.make(of)
	if pgerr.Is(err, pgerr.FeatureNotSupported) {
		return nil
	}
	return err
}

// dictionarySource is analyze.Source: the node's files, and other dictionaries.
type dictionarySource struct{ env *stmtenv.Env }

// Ctype implements analyze.Source.
func (f dictionarySource) Ctype() ctype.Kind { return f.env.Eval.Ctype.Ctype }

// searchFiles is the subdirectory of the data directory for dictionary files.
const searchFiles = "tsearch_data"

var fileName = regexp.MustCompile("^[a-z0-9_]+$")

// File reads a dictionary file. Stop word lists fall back to the built-in ones.
func (f dictionarySource) File(name, kind, what string) (string, error) {
	if !fileName.MatchString(name) {
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid text search configuration file name \"%s\"", name)
	}
	path := filepath.Join(setting.DataDirectory.In(f.env), searchFiles, name+"."+kind)
	data, err := os.ReadFile(path)
	if text, ok := analyze.StopWords(name); err != nil && kind == "stop" && ok {
		return text, nil
	}
	if err != nil {
		_, text := oserr.Describe(err)
		return "", pgerr.Newf(pgerr.ConfigFileError, "could not open %s \"%s\": %s", what, path, text)
	}
	if !utf8.Valid(data) {
		return "", pgerr.Newf(pgerr.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\" in file \"%s\"", path)
	}
	return string(data), nil
}

// Dictionary finds another dictionary by its name.
func (f dictionarySource) Dictionary(name string) (*analyze.Dictionary, error) {
	oid, err := introspect.New(f.env).RegIn("regdictionary", name)
	if err != nil {
		return nil, err
	}
	return Loader(f).Dictionary(oid)
}

// Configuration returns a configuration by OID.
func (f Loader) Configuration(oid types.OID) (*analyze.Configuration, error) {
	if last := lastBuiltin.Load(); last != nil && last.key == f.key(oid) {
		return last.made, nil
	}
	kept, ok := configurations.Load(f.key(oid))
	if ok && oid < desc.FirstUser {
		lastBuiltin.Store(kept.(*cachedConfiguration))
		return kept.(*cachedConfiguration).made, nil
	}
	snapshot, err := f.env.Catalog()
	if err != nil {
		return nil, err
	}
	of := system.SearchConfig(snapshot, oid)
	if of == nil {
		return nil, pgerr.Newf(pgerr.InternalError, "cache lookup failed for text search configuration %d", oid)
	}
	if ok && kept.(*cachedConfiguration).of == of && f.current(kept.(*cachedConfiguration).parts) {
		return kept.(*cachedConfiguration).made, nil
	}
	c := &cachedConfiguration{key: f.key(oid), of: of, made: &analyze.Configuration{Ctype: dictionarySource(f).Ctype()}}
	for kind, list := range of.Dictionaries {
		for _, id := range list {
			d, err := f.Dictionary(id)
			if err != nil {
				return nil, err
			}
			c.made.Dictionaries[kind] = append(c.made.Dictionaries[kind], d)
			if id >= desc.FirstUser && !slices.Contains(c.parts, d) {
				c.parts = append(c.parts, d)
			}
		}
	}
	configurations.Store(f.key(oid), c)
	return c.made, nil
}

// current reports whether dictionaries are still the same.
func (f Loader) current(list []*analyze.Dictionary) bool {
	return !slices.ContainsFunc(list, func(d *analyze.Dictionary) bool {
		other, err := f.Dictionary(types.OID(d.ID))
		return err != nil || other != d
	})
}

// UpdateTrigger implements tsvector_update_trigger: it makes a tsvector of the texts in a row. Its arguments name the column of the
// result, the configuration or (byColumn) the column that has it, and the columns of the texts.
func (f Loader) UpdateTrigger(byColumn bool, firing *op.Firing) ([]*vector.Vector, error) {
	args := firing.Trigger.Args
	wrong := func(when string) error {
		return pgerr.Newf(pgerr.InternalError, "tsvector_update_trigger: must be fired %s", when)
	}
	switch {
	case firing.Trigger.Type&desc.ForRow == 0:
		return nil, wrong("for row")
	case firing.Trigger.Type&desc.Before == 0:
		return nil, wrong("BEFORE event")
	case firing.Event != desc.OnInsert && firing.Event != desc.OnUpdate:
		return nil, wrong("for INSERT or UPDATE")
	case len(args) < 3:
		return nil, pgerr.New(pgerr.InternalError, "tsvector_update_trigger: arguments must be tsvector_field, ts_config, text_field1, ...)")
	}
	// column finds a column and checks its type. missing and unlike are parts of the error messages.
	column := func(name, missing, unlike string, right func(*types.Type) bool) (int, error) {
		number, c := firing.Table.Column(name)
		i := int(number) - 1
		if c == nil {
			return 0, pgerr.Newf(pgerr.UndefinedColumn, missing+" \"%s\" does not exist", name)
		}
		if !right(firing.New[i].Type.Root()) {
			return 0, pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" is not of "+unlike, name)
		}
		return i, nil
	}
	is := func(want *types.Type) func(*types.Type) bool { return func(t *types.Type) bool { return t == want } }
	result, err := column(args[0], "tsvector column", "tsvector type", is(types.Tsvector))
	if err != nil {
		return nil, err
	}
	var config types.OID
	if byColumn {
		i, err := column(args[1], "configuration column", "regconfig type", is(types.Regconfig))
		if err != nil {
			return nil, err
		}
		if firing.New[i].Null(0) {
			return nil, pgerr.Newf(pgerr.NullValueNotAllowed, "configuration column \"%s\" must not be null", args[1])
		}
		config = types.OID(vector.Of[int64](firing.New[i])[0])
	} else {
		if !strings.Contains(args[1], ".") {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "text search configuration name \"%s\" must be schema-qualified", args[1])
		}
		if config, err = introspect.New(f.env).RegIn("regconfig", args[1]); err != nil {
			return nil, err
		}
	}
	changed := firing.Event == desc.OnInsert
	var texts []string
	for _, name := range args[2:] {
		i, err := column(name, "column", "a character type", func(t *types.Type) bool { return t == types.Text || t == types.Varchar || t == types.BPChar })
		if err != nil {
			return nil, err
		}
		changed = changed || slices.Contains(firing.Columns, int16(i+1))
		if !firing.New[i].Null(0) {
			texts = append(texts, firing.New[i].String(0))
		}
	}
	if !changed {
		return firing.New, nil
	}
	d, err := fulltext.Document(&f.env.Eval, config, compat.NewDictionaries.In(f.env.Eval.Format.Level), 0, texts)
	if err != nil {
		return nil, err
	}
	stored, err := d.Encode()
	if err != nil {
		return nil, err
	}
	row := slices.Clone(firing.New)
	row[result] = vector.Value(firing.New[result].Type, stored)
	return row, nil
}
