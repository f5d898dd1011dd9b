package functions

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

//go:embed bootstrap.ts
var bootstrap []byte

// directory has the files of one worker.
type directory string

func (d directory) bootstrap() string { return filepath.Join(string(d), "bootstrap.ts") }
func (d directory) source() string    { return filepath.Join(string(d), "source") }
func (d directory) temporary() string { return filepath.Join(string(d), "tmp") }
func (d directory) socket() string    { return filepath.Join(string(d), "socket") }

func newDirectory(b *bundle) (directory, error) {
	name, err := os.MkdirTemp("", "datapunk-function-")
	if err != nil {
		return "", err
	}
	d := directory(name)
	err = cmp.Or(os.WriteFile(d.bootstrap(), bootstrap, 0o600), os.Mkdir(d.temporary(), 0o700))
	for file, content := range b.files {
		file = filepath.Join(d.source(), file)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600))
	}
	if err != nil {
		_ = os.RemoveAll(name)
	}
	return d, err
}

var (
	// proxyVariables are hidden from a function, whose libraries would try to connect to the proxy by themselves.
	proxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY"}
	// inherited variables of the node say where packages come from, and which certificates are trusted.
	inherited = []string{"NPM_CONFIG_REGISTRY", "JSR_URL", "DENO_CERT", "SSL_CERT_FILE", "SSL_CERT_DIR"}
)

// command keeps F2. Deno checks imports against the permission to read only if they are reached from a dynamic import, as bootstrap.ts makes it.
func (w *worker) command(deno string, b *bundle, proxyURL string) *exec.Cmd {
	d := w.dir
	args := []string{"run", "--quiet", "--no-prompt", "--no-lock", "--no-check", "--allow-import", "--allow-env",
		"--ignore-env=" + strings.Join(proxyVariables, ","), "--allow-sys=hostname,osRelease,cpus,uid,gid,systemMemoryInfo,homedir",
		"--allow-read=" + permissionList(d.source(), d.temporary(), d.socket()), "--allow-write=" + permissionList(d.temporary(), d.socket()),
		fmt.Sprintf("--v8-flags=--max-old-space-size=%d", w.memory>>20)}
	args = append(args, networkPermissions(w.allowList)...)
	switch importMap := filepath.Join(d.source(), b.importMap); path.Base(b.importMap) {
	case ".":
		args = append(args, "--no-config")
	case "deno.json", "deno.jsonc":
		args = append(args, "--config="+importMap, "--node-modules-dir=none")
	default:
		args = append(args, "--no-config", "--import-map="+importMap)
	}
	cmd := exec.Command(deno, append(args, d.bootstrap())...)
	cmd.Dir = d.source()
	cmd.Env = []string{"NO_COLOR=1", "TZ=UTC", "DENO_NO_UPDATE_CHECK=1", "DENO_NO_PACKAGE_JSON=1", "DENO_TLS_CA_STORE=system,mozilla",
		"HOME=" + d.temporary(), "TMPDIR=" + d.temporary(), "DENO_DIR=" + moduleCache(d)}
	for _, name := range proxyVariables {
		cmd.Env = append(cmd.Env, name+"="+proxyURL)
	}
	for _, name := range inherited {
		if value, found := os.LookupEnv(name); found {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	return cmd
}

func permissionList(paths ...string) string {
	for i := range paths {
		paths[i] = strings.ReplaceAll(paths[i], ",", ",,")
	}
	return strings.Join(paths, ",")
}

// moduleCache returns where downloaded modules are kept. Without a cache directory, they last as long as the worker.
func moduleCache(d directory) string {
	if name := os.Getenv("DENO_DIR"); name != "" {
		return name
	}
	if name, err := os.UserCacheDir(); err == nil && os.MkdirAll(filepath.Join(name, "datapunk"), 0o700) == nil {
		return filepath.Join(name, "datapunk", "deno")
	}
	return filepath.Join(string(d), "modules")
}
