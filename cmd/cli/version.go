package cli

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"

	"datapunk/internal/clusterversion"
	"datapunk/internal/omitted"
	"datapunk/internal/setting"
	"datapunk/internal/version"
	"datapunk/kv/store"
)

// commit is set by the linker: -X datapunk/cmd/cli.commit=HASH.
var commit string

func versionCommand(args []string) error {
	if err := parseFlags(newFlags("version"), args); err != nil {
		return err
	}
	info, _ := debug.ReadBuildInfo()
	_, err := fmt.Print(versionText(cmp.Or(commit, recordedCommit(info), "unknown"), omitted.Tags()))
	return err
}

// versionText starts with a line that scripts parse.
func versionText(commit string, tags []string) string {
	text := fmt.Sprintf("datapunk %s (PostgreSQL %s)\ncommit: %s\nstorage format: %d\ncluster version: %d\n",
		version.Number, setting.ServerVersion, commit, store.FormatVersion, clusterversion.Current)
	if len(tags) > 0 {
		text += "build tags: " + strings.Join(tags, ",") + "\n"
	}
	return text
}

// recordedCommit returns the commit that the go command has recorded, or "". That of a custom server is not Datapunk's.
func recordedCommit(info *debug.BuildInfo) string {
	if info == nil || info.Main.Path != "datapunk" {
		return ""
	}
	var revision, suffix string
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			revision = s.Value
		} else if s.Key == "vcs.modified" && s.Value == "true" {
			suffix = "-dirty"
		}
	}
	return fmt.Sprintf("%.12s%s", revision, suffix)
}
