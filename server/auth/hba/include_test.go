package hba

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestIncludesAndPatterns(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "d"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"hba":      "include_if_exists none\ninclude_dir d\ninclude none\ninclude hba\nlocal /( all trust",
		"d/1.conf": `local "/^db\d{1,2}$" /^app_ peer map=m`,
		"d/2.conf": "local all all reject",
		"d/0.txt":  "local all all trust",
		"ident":    "include maps",
		"maps":     "m root all\nm ann +staff\nm bob /^app_\nm /^x(.*)$ \\1",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rules, err := Read(filepath.Join(dir, "hba"), filepath.Join(dir, "ident"))
	if err != nil {
		t.Fatal(err)
	}
	if p := rules.Problems(); len(p) != 3 || !strings.Contains(p[1], "nesting depth") || !strings.Contains(p[2], "regular expression") {
		t.Errorf("problems: %q", p)
	}
	for database, file := range map[string]string{"db12": "1.conf", "db123": "2.conf"} {
		if r := rules.Find(t.Context(), Client{User: "app_a", Database: database}); filepath.Base(r.File) != file {
			t.Errorf("%s matched %s", database, r.File)
		}
	}
	for pair, want := range map[[2]string]bool{{"root", "u"}: true, {"ann", "clerk"}: true, {"ann", "u"}: false,
		{"bob", "app_a"}: true, {"bob", "u"}: false, {"xu", "u"}: true, {"xall", "u"}: false} {
		c := Client{User: pair[1], Member: func(role string) bool { return role == "staff" && pair[1] == "clerk" }}
		if rules.May(rules.List[0], pair[0], c) != want {
			t.Errorf("%v: want %v", pair, want)
		}
	}
}
