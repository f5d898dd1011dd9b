package upgrade_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	_ "datapunk/ext/contrib"
	"datapunk/internal/clusterversion"
	"datapunk/internal/testsize"
	"datapunk/server/cluster/upgrade"
	"datapunk/server/nodetest"
	"datapunk/sql/bind/ddl"
	"datapunk/types"
)

// TestFeaturesAreDeclared lists what this binary can store.
func TestFeaturesAreDeclared(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	all := map[upgrade.Feature]bool{}
	add := func(kind string, names ...string) {
		for _, name := range names {
			all[upgrade.Feature{Kind: kind, Name: name}] = true
		}
	}
	descriptors := []desc.Object{&desc.Comment{}, &desc.ObjectGrants{}}
	for class := range types.OID(1 << 16) {
		if o := store.NewDescriptor(class); o != nil {
			descriptors = append(descriptors, o)
		}
	}
	for _, o := range descriptors {
		add("descriptor", reflect.TypeOf(o).Elem().Name())
		upgrade.AddFields(all, reflect.TypeOf(o))
	}
	add("parameter", ddl.StorageParameterNames()...)
	add("index-method", slices.Collect(maps.Keys(access.Methods))...)
	for _, e := range ext.All() {
		for _, p := range e.LabelProviders {
			add("label-provider", p.Name)
		}
		for _, m := range e.IndexMethods {
			for _, o := range m.Options {
				add("parameter", o.Name)
			}
		}
	}
	for _, c := range ext.ParsePath("$system").All() {
		for _, version := range c.Versions() {
			all[upgrade.Extension(c.Name, version)] = true
		}
		for i := 0; ext.Find(c.Name) != nil && i < len(ext.Find(c.Name).Migrations); i++ {
			all[upgrade.Migration(c.Name, i+1)] = true
		}
	}
	n := nodetest.Start(t, "datapunk.extension_packages=")
	for kind, query := range map[string]string{
		"extension": "SELECT name || '--' || version FROM pg_available_extension_versions",
		"language":  "SELECT oid FROM pg_language",
		"builtin":   "SELECT * FROM (SELECT oid FROM pg_class UNION SELECT oid FROM pg_proc UNION SELECT oid FROM pg_namespace) o WHERE oid BETWEEN 15000 AND 16383",
	} {
		add(kind, strings.Fields(n.Run(query))...)
	}
	for _, source := range [][3]string{{"function", "sql/function/facts/newer_proc.tsv", `(?m)^(\d+)\t`}, {"relation-kind", "catalog/desc/relation.go", `RelKind = '(.)'`}} {
		text, err := os.ReadFile("../../../" + source[1])
		nodetest.Must(t, err)
		for _, match := range regexp.MustCompile(source[2]).FindAllStringSubmatch(string(text), -1) {
			add(source[0], match[1])
		}
	}
	for f := range all {
		if f.Since() < 1 || f.Since() > clusterversion.Current {
			t.Errorf("features.txt lacks: %d %s %s", clusterversion.Current, f.Kind, f.Name)
		}
	}
}

// TestReleasedVersionsAreFrozen fails if a feature is declared for a version whose binaries do not have it.
func TestReleasedVersionsAreFrozen(t *testing.T) {
	testsize.Slow(t)
	const want = "6edc64f8ca15b175"
	released, _, _ := strings.Cut(upgrade.Table[strings.Index(upgrade.Table, "\n# Version 1"):], fmt.Sprint("# Version ", clusterversion.Current))
	if got := fmt.Sprintf("%.8x", sha256.Sum256([]byte(released))); got != want {
		t.Errorf("the sections of released versions have the digest %s; it changes only with clusterversion.Current", got)
	}
}
