package guc

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/auth/hba"
)

// ShowRulesOf makes the views of the access rules read the files in a directory. "" restores hba_file and ident_file.
func (c *Configuration) ShowRulesOf(directory string) { c.rulesDirectory.Store(&directory) }

// authFile returns the file to show for the setting hba_file or ident_file.
func (g *Values) authFile(setting string) string {
	if g.node != nil {
		if directory := g.node.rulesDirectory.Load(); directory != nil && *directory != "" {
			return filepath.Join(*directory, map[string]string{"hba_file": hba.RulesFile, "ident_file": hba.MapsFile}[setting])
		}
	}
	return g.Setting(setting)
}

// HBARules returns the rows of pg_hba_file_rules: what the file says at this moment.
func (g *Values) HBARules() (rows [][]any, err error) {
	if _, err := os.Stat(g.authFile("hba_file")); errors.Is(err, fs.ErrNotExist) { // then there are none
		return nil, nil
	}
	rules, err := hba.Read(g.authFile("hba_file"), "")
	if err != nil {
		return nil, pgerr.New(pgerr.ConfigFileError, err.Error())
	}
	null := func(text string) any {
		if text == "" {
			return nil
		}
		return text
	}
	for _, r := range rules.List {
		if r.Problem != "" {
			rows = append(rows, []any{int32(r.Line), nil, nil, nil, nil, nil, nil, nil, r.Problem})
			continue
		}
		options := any(nil)
		if r.Options != nil {
			options = r.Options
		}
		rows = append(rows, []any{int32(r.Line), r.Kind, r.Databases, r.Users, null(r.Address), null(r.Mask), r.Method, options, nil})
	}
	return rows, nil
}

// IdentMappings returns the rows of pg_ident_file_mappings.
func (g *Values) IdentMappings() (rows [][]any, err error) {
	maps, err := hba.ReadMaps(g.authFile("ident_file"))
	if err != nil {
		return nil, pgerr.New(pgerr.ConfigFileError, err.Error())
	}
	for _, m := range maps {
		if m.Problem != "" {
			rows = append(rows, []any{int32(m.Line), nil, nil, nil, m.Problem})
			continue
		}
		rows = append(rows, []any{int32(m.Line), m.Map, m.System, m.Role, nil})
	}
	return rows, nil
}

// AuthFileSources returns the file of each row of HBARules or IdentMappings, given the setting hba_file or ident_file.
func (g *Values) AuthFileSources(setting string) (rows [][]any, err error) {
	if setting != "hba_file" && setting != "ident_file" || !g.readsSettings() {
		return nil, nil
	}
	return sliceutil.Map(hba.Sources(g.authFile(setting)), func(file string) []any { return []any{file} }), nil
}
