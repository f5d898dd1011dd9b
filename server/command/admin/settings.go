package admin

import "datapunk/ext"

// SettingsHistory implements datapunk.Admin.
func (a *Admin) SettingsHistory() (rows []ext.Row, _ error) {
	for _, row := range a.env.Settings.History() {
		rows = append(rows, row)
	}
	return rows, nil
}

// RevertSetting implements datapunk.Admin.
func (a *Admin) RevertSetting(id int64) error {
	name, err := a.env.Settings.Revert(id)
	if err != nil {
		return err
	}
	return a.node.Cluster.ApplySetting(name)
}
