package hba

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestExport(t *testing.T) {
	export := func(files map[string]string) map[string]string {
		dir := t.TempDir()
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r, err := Read(filepath.Join(dir, RulesFile), filepath.Join(dir, MapsFile))
		if err != nil || r.Problems() != nil {
			t.Fatal(err, r)
		}
		if files, err = r.Export(); err != nil {
			t.Fatal(err)
		}
		return files
	}
	const digest = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	got := export(map[string]string{
		RulesFile: "local \"all\",all @staff peer map=m # comment\ninclude more\n",
		MapsFile:  `m "/^(.*)@a b$" \1`,
		"more":    `host all @nobody all oauth issuer=https://login.example.com scope="a b" audience=db client_id=c client_secret_file=secret`,
		"staff":   "+admins \"a \"\"b\"\n", "nobody": "", "secret": "abc"})
	want := map[string]string{
		RulesFile: `local "all",all +admins,"a ""b" peer map=m` + "\n" +
			`host all "" all oauth issuer=https://login.example.com "scope=a b" audience=db client_id=c client_secret_file=` + digest + "\n",
		MapsFile: `"m" "/^(.*)@a b$" \1` + "\n", digest: "abc"}
	if again := export(got); !maps.Equal(got, want) || !maps.Equal(again, want) {
		t.Errorf("got %q, then %q", got, again)
	}
}
