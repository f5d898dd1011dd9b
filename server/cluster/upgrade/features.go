package upgrade

import (
	_ "embed"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/clusterversion"
	"datapunk/types"
)

// Feature is something in a descriptor that a node has to understand. features.txt describes the kinds.
type Feature struct{ Kind, Name string }

func (f Feature) String() string {
	return fmt.Sprintf("%s %q", strings.ReplaceAll(f.Kind, "-", " "), f.Name)
}

// Since returns the first cluster version that has the feature, or 0 if it is not declared.
func (f Feature) Since() clusterversion.Version { return declared()[f] }

// Extension returns the feature of one version of an extension. It can be installed once Since is at most the cluster version.
func Extension(name, version string) Feature { return Feature{"extension", name + "--" + version} }

// Migration returns the feature of an extension whose first migrations have run.
func Migration(name string, count int) Feature {
	return Feature{"migration", name + "--" + strconv.Itoa(count)}
}

// Level returns the feature of a compatibility level, such as "18". Levels that all nodes have are not declared.
func Level(major string) Feature { return Feature{"level", major} }

var wholeRow = Feature{"syntax", "whole-row"}

//go:embed features.txt
var table string

var declared = sync.OnceValue(func() map[Feature]clusterversion.Version {
	all := map[Feature]clusterversion.Version{}
	for line := range strings.Lines(table) {
		if words := strings.Fields(line); len(words) > 2 && words[0] != "#" {
			version, _ := strconv.Atoi(words[0]) // a test checks the table
			for _, name := range words[2:] {
				all[Feature{words[1], name}] = clusterversion.Version(version)
			}
		}
	}
	return all
})

// visitor is called with each feature of a descriptor, some of them repeatedly.
type visitor func(Feature)

func (visit visitor) descriptor(o desc.Object) {
	visit.reference(o.ID().OID)
	switch o := o.(type) {
	case *desc.Relation:
		if o.OID < desc.FirstUser {
			return // only its privileges are read
		}
		visit.relation(o)
	case *desc.Role:
		visit.settings(o.Config)
		visit.settings(o.AllConfig)
	case *desc.Database:
		visit.settings(o.Config)
		for _, list := range o.RoleConfig {
			visit.settings(list)
		}
	case *desc.Tablespace:
		visit.parameters(o.Options)
	case *desc.Comment:
		for provider := range o.Labels {
			visit(Feature{"label-provider", provider})
		}
	case *desc.Extension:
		visit(Extension(o.Name, o.Version))
		if o.Migrations > 0 {
			visit(Migration(o.Name, o.Migrations))
		}
	case *desc.Function:
		if f := (Feature{"library", o.Library}); f.Since() != 0 {
			visit(f)
		}
		if o.Language != 0 && o.Language < desc.FirstUser { // any other comes with an extension
			visit(numbered("language", o.Language))
		}
	}
	v := reflect.ValueOf(o).Elem()
	visit(Feature{"descriptor", v.Type().Name()})
	visit.value(v, false)
}

func (visit visitor) relation(r *desc.Relation) {
	visit(Feature{"relation-kind", string(rune(r.Kind))})
	if r.Index != nil {
		visit(Feature{"index-method", r.Index.Method})
		for _, k := range r.Index.Keys {
			visit.parameters(k.ClassOptions)
		}
	}
	visit.parameters(r.Options)
	for i := range r.Columns {
		visit.parameters(r.Columns[i].Options)
	}
}

func (visit visitor) settings(list []string) {
	for _, entry := range list {
		if name, value, _ := strings.Cut(entry, "="); name == "datapunk.compatibility" && Level(value).Since() != 0 {
			visit(Level(value))
		}
	}
}

func (visit visitor) parameters(list []string) {
	for _, option := range list {
		name, _, _ := strings.Cut(option, "=")
		visit(Feature{"parameter", strings.TrimPrefix(name, "toast.")})
	}
}

func numbered(kind string, oid types.OID) Feature { return Feature{kind, strconv.Itoa(int(oid))} }

func (visit visitor) reference(oid types.OID) {
	if catalog.IsBuiltin(oid) {
		visit(numbered("builtin", oid))
	}
}

// value visits the fields that are set. isSQL says that its strings are stored expressions or queries.
func (visit visitor) value(v reflect.Value, isSQL bool) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		visit.value(v.Elem(), isSQL)
	case reflect.Slice, reflect.Array:
		if kind := v.Type().Elem().Kind(); kind > reflect.Complex128 { // not numbers
			for i := range v.Len() {
				visit.value(v.Index(i), isSQL)
			}
		}
	case reflect.Map:
		for _, element := range v.Seq2() {
			visit.value(element, isSQL)
		}
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()) {
			field := v.Field(f.index)
			if kind := field.Kind(); !field.IsZero() && (kind != reflect.Slice && kind != reflect.Map || field.Len() > 0) {
				visit(f.Feature)
				visit.value(field, f.isSQL)
			}
		}
	case reflect.Uint32:
		if v.Type() == reflect.TypeFor[types.OID]() {
			visit.reference(types.OID(v.Uint()))
		}
	case reflect.String:
		if isSQL {
			visit.sql(v.String())
		}
	}
}

// quotation matches names too, since they may contain an apostrophe.
var quotation = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`'[^']*'|"\d+"\."@r\d+"|"[^"]*"`) })

func (visit visitor) sql(stored string) {
	for _, quoted := range quotation().FindAllString(stored, -1) {
		if quoted[0] == '\'' {
			continue
		}
		if level, _, found := strings.Cut(quoted[1:], `".`); found {
			visit(Feature{"syntax", "catalog-" + level})
		}
		for t := range token.All(quoted) {
			switch visit.reference(t.Number); t.Kind {
			case token.Revised:
				visit(Feature{"syntax", "revised-call"})
			case token.Column:
				if t.Number == 0 {
					visit(wholeRow)
				}
			case token.Call, token.CastCall, token.ImpliedCall, token.SyntaxCall:
				if f := numbered("function", t.Number); f.Since() != 0 {
					visit(f)
				}
			}
		}
	}
}

// storedField is a field of a struct that is part of its JSON.
type storedField struct {
	Feature
	index int
	isSQL bool
}

// sqlFields are the names of the fields with stored expressions and queries.
var sqlFields = []string{"Body", "Check", "Cond", "Default", "Expr", "Predicate", "Query", "Using", "When", "Where"}

var storedFields sync.Map // reflect.Type → []storedField

func fieldsOf(t reflect.Type) (list []storedField) {
	if known, ok := storedFields.Load(t); ok {
		return known.([]storedField)
	}
	for i := range t.NumField() {
		if f := t.Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
			list = append(list, storedField{Feature{"field", t.Name() + "." + f.Name}, i, slices.Contains(sqlFields, f.Name)})
		}
	}
	storedFields.Store(t, list)
	return list
}
