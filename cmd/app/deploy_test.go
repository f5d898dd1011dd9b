package app_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/cmd/app"
	_ "datapunk/feature/app/functions"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestDeploy(t *testing.T) {
	testsize.Slow(t)
	p := newProject(t)
	deploy := func(o app.DeployOptions, want string) {
		t.Helper()
		if got := p.command(func(a *app.Project, config *pgx.ConnConfig, out *strings.Builder) error {
			return a.Deploy(t.Context(), config, o, out)
		}); !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	deploy(app.DeployOptions{}, "has no functions")
	const folder = "supabase/functions/"
	p.write(folder+"a/index.ts", `import "../_shared/cors.ts"; import '../../../lib/types.ts'; read("../.env", "../../../../outside")`, folder+"a/logo.png", "\xff\x00",
		folder+"a/.env.local", "", folder+".env", "", folder+"_shared/cors.ts", "", folder+"_shared/unused.ts", "", "lib/types.ts", "",
		folder+"b/main.ts", "", folder+"b/deno.json", "\ufeff"+`{"imports": {"v/": "../../../vendor/"}}`, "vendor/x/y.js", "", "supabase/mail.html", "", folder+"off/index.ts", "",
		"supabase/config.toml", "functions.off.enabled = false\n[functions.b]\nverify_jwt = false\nentrypoint = './functions/b/main.ts'\nstatic_files = ['./*.html']",
		"secrets", "\ufeff# a comment\r\nexport A=1\r\nB=\"two\\nlines\"\r\nC='$A #'\r\nD=${A}2\r\nSUPABASE_URL=http://kong", "broken", "A=1\nhunter2")
	for link, target := range map[string]string{"a/loop": ".", "a/node_modules": "../../../vendor"} {
		nodetest.Must(t, os.Symlink(target, filepath.Join(p.folder, folder, link)))
	}
	for _, line := range []string{"A=pass$WORD", "# old Mac\rA=$B", "A= # later", "A=x # a # b", `A="say \"hi\""`} {
		p.write("ambiguous", line)
		deploy(app.DeployOptions{EnvFile: filepath.Join(p.folder, "ambiguous")}, "in single quotes")
	}
	deploy(app.DeployOptions{EnvFile: filepath.Join(p.folder, "broken")}, "error: broken has a line that is not NAME=value")
	deploy(app.DeployOptions{EnvFile: filepath.Join(p.folder, "secrets")}, "deployed secret D\ndeployed function a\ndeployed function b\n")
	p.Want("SELECT jsonb_object_agg(name, value) FROM datapunk_functions.secrets", `{"A": "1", "B": "two\nlines", "C": "$A #", "D": "12"}`)
	p.Want(`SELECT name, verify_jwt, import_map, string_agg(replace(path, 'supabase/functions/', ''), ' ' ORDER BY path COLLATE "C")
		FROM datapunk_functions.functions, jsonb_object_keys(files) path GROUP BY 1, 2, 3 ORDER BY 1`,
		"a|t|NULL|lib/types.ts _shared/cors.ts a/index.ts a/logo.png", "b|f|supabase/functions/b/deno.json|b/deno.json b/main.ts supabase/mail.html vendor/x/y.js")
	p.Want("SELECT left(files ->> import_map, 1) FROM datapunk_functions.functions WHERE name = 'b'", "{")

	deploy(app.DeployOptions{Only: []string{"off"}}, `no function "off"`)
	p.write("supabase/config.toml", "functions.a.verify_jwts = false")
	deploy(app.DeployOptions{}, "functions.a.verify_jwts is not supported")
	p.write("supabase/config.toml", "")
	deploy(app.DeployOptions{Only: []string{"off"}, Prune: true}, "deployed function off\ndropped function b\n")
	p.Want("SELECT name FROM datapunk.edge_functions", "a", "off")

	p.write("apps/web/supabase/functions/m/index.ts", `import "../../../../../lib/types.ts"; read("../../../../../secrets")`, "apps/web/supabase/config.toml", "")
	p.folder = filepath.Join(p.folder, "apps/web")
	deploy(app.DeployOptions{}, "deployed function m")
	p.Want("SELECT entrypoint, array(SELECT jsonb_object_keys(files)) FROM datapunk_functions.functions WHERE name = 'm'",
		"apps/web/supabase/functions/m/index.ts|{lib/types.ts,apps/web/supabase/functions/m/index.ts}")
}
