package setting

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// TestManual compares docs/reference/ignored-settings.md with what the code says of each setting: whether it is ignored or refused.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/ignored-settings.md")
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]string{}
	for _, part := range strings.Split(string(page), "\n## ")[1:] {
		title, text, _ := strings.Cut(part, "\n")
		how := map[string]string{"Without effect": "harmless", "Refused": "refused"}[title]
		if how == "" {
			continue
		}
		for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]*) \\| ([^|]+) \\|$").FindAllStringSubmatch(text, -1) {
			for _, name := range strings.Fields(strings.ReplaceAll(row[1], "`", "")) {
				if told[name] != "" {
					t.Errorf("%s is there twice", name)
				}
				told[name] = how
			}
		}
	}
	for _, s := range All() {
		want := "" // the others are in the generated reference
		if s.Fixed {
			want = "refused"
		} else if s.Harmless {
			want = "harmless"
		}
		if told[s.Name] != want {
			t.Errorf("%s is %q on the page, and %q in the code", s.Name, told[s.Name], want)
		}
		delete(told, s.Name)
	}
	for name := range told {
		t.Errorf("%s is on the page, and no setting", name)
	}
}

// typedNames returns the types of the names in list.go, by their settings.
func typedNames(t *testing.T) map[string]string {
	text, err := os.ReadFile("list.go")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, m := range regexp.MustCompile(`= (\w+)\{"([\w.]+)"\}`).FindAllStringSubmatch(string(text), -1) {
		found[m[2]] = m[1]
	}
	return found
}

// TestTypedNames compares the typed names with the table. Those of extensions are in no table before a node starts.
func TestTypedNames(t *testing.T) {
	want := map[Kind]string{Bool: "BoolSetting", Int: "IntSetting", Real: "RealSetting", String: "StringSetting", Enum: "StringSetting"}
	for name, kind := range typedNames(t) {
		switch s := Find(name); {
		case s == nil && (strings.HasPrefix(name, "pg_hint_plan.") || strings.HasPrefix(name, "pg_stat_statements.") || name == "isn.weak"):
		case s == nil:
			t.Errorf("%s has a typed name, but is no setting", name)
		case want[s.Kind] != kind:
			t.Errorf("%s is a %s, and should be a %s", name, kind, want[s.Kind])
		case s.Harmless || s.Fixed:
			t.Errorf("%s is read: if it acts, it is not without effect", name)
		}
	}
}

// TestRead looks for who reads a setting that is to have an effect. Nobody reads one by its name in quotes.
func TestRead(t *testing.T) {
	testsize.Slow(t)
	quoted := map[string]bool{}
	for name := range typedNames(t) {
		quoted[strings.ToLower(name)] = true
	}
	words := regexp.MustCompile(`(\.Setting\(|Settings\.Get\()?"([\w.]+)"`)
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasPrefix(path, "../../internal/setting/") {
			return err
		}
		extension := strings.HasPrefix(path, "../../ext/") || strings.HasPrefix(path, "../../feature/") || strings.HasPrefix(path, "../../examples/") // has settings of its own
		extension = extension || strings.HasPrefix(path, "../../server/auth/provision/")                                                              // it works through ext.Session
		text, err := os.ReadFile(path)
		for _, m := range words.FindAllStringSubmatch(string(text), -1) {
			if quoted[strings.ToLower(m[2])] = true; m[1] != "" && !extension {
				t.Errorf("%s reads %s by its name: use its typed name", path, m[2])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range All() {
		if !s.Harmless && !s.Fixed && s.Context != Internal && !quoted[strings.ToLower(s.Name)] {
			t.Errorf("nobody reads %s: if it has no effect, it is without effect on docs/reference/ignored-settings.md", s.Name)
		}
	}
}

// TestNormalize reads values as PostgreSQL does.
func TestNormalize(t *testing.T) {
	for _, c := range []struct{ name, value, normal, shown string }{
		{"work_mem", "1GB", "1048576", "1GB"},
		{"work_mem", "0200", "128", "128kB"}, // octal
		{"cpu_tuple_cost", "1.5", "1.5", "1.5"},
		{"work_mem", "1.5MB", "1536", "1536kB"},
		{"log_file_mode", "0640", "416", "0640"},
		{"unix_socket_permissions", "0700", "448", "0700"},
		{"ssl_min_protocol_version", "tlsv1.3", "TLSv1.3", "TLSv1.3"},
		{"synchronous_commit", "TRUE", "on", "on"},
		{"log_rotation_age", "2h", "120", "2h"},
	} {
		s := Find(c.name)
		normal, err := s.Normalize(c.value)
		if err != nil || normal != c.normal || s.Show(normal) != c.shown {
			t.Errorf("%s = %s gives %q, shown %q, %v; want %q, %q", c.name, c.value, normal, s.Show(normal), err, c.normal, c.shown)
		}
	}
	if _, err := Find("log_file_mode").Normalize("0888"); err == nil {
		t.Error("0888 is a mode")
	}
}
