package admin

import (
	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// SettingsHistory implements datapunk.Admin.
func (a *Admin) SettingsHistory() (rows []ext.Row, _ error) {
	return sliceutil.Map(a.env.Settings.History(), func(row []any) ext.Row { return row }), nil
}

// RevertSetting implements datapunk.Admin.
func (a *Admin) RevertSetting(id int64) error {
	name, err := a.env.Settings.Revert(id)
	if err != nil {
		return err
	}
	return a.node.Cluster.ApplySetting(name)
}
