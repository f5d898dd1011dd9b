package load

import (
	"cmp"
	"encoding/json"
	"maps"

	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
)

// sealedRow is what the column raw has, as encrypted JSON, if the target has encrypted columns.
type sealedRow struct {
	Raw     string                     `json:"raw"`
	Fields  map[string]json.RawMessage `json:"fields"`
	Message string                     `json:"msg"`
	Detail  string                     `json:"detail,omitempty"`
}

// sealer returns nil unless the target has encrypted columns.
func (l *Loader) sealer() (secret.Sealer, error) {
	vault, err := secret.RowsOf(l.s)
	if vault == nil {
		return nil, err
	}
	return vault.SealerOf(l.s, l.Target)
}

// seal moves all that may be plaintext of an encrypted column into a sealedRow. The fields of other columns stay readable if they
// are known to be in their places: the row has passed no transform, and has failed only a constraint.
func (l *Loader) seal(sealer secret.Sealer, row map[string]any, cause *pgerr.Error) error {
	var content sealedRow
	data, err := json.Marshal(row)
	if err = cmp.Or(err, json.Unmarshal(data, &content)); err != nil {
		return err
	}
	if data, err = json.Marshal(content); err != nil {
		return err
	}
	row["fields"], row["detail"] = nil, nil
	if class := cause.Code[:2]; class != "23" && class != "01" {
		row["msg"] = "the message is encrypted in column raw"
	} else if l.Transform == "" {
		maps.DeleteFunc(content.Fields, func(name string, _ json.RawMessage) bool {
			n, _ := l.Target.Column(name)
			return n == 0 || sealer.Encrypts(name)
		})
		row["fields"] = content.Fields
	}
	row["layout"].(*layout).Sealed = true
	row["raw"], err = sealer.Seal(string(data))
	return err
}

// unseal reverses seal. The stored fields, which may have been corrected, replace those of the same names.
func (l *Loader) unseal(raw, fields, message *string) error {
	vault, err := secret.RowsOf(l.s)
	if vault == nil {
		return cmp.Or[error](err, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "encrypted rows of an error table need the extension "+secret.Extension))
	}
	plain, err := vault.Unseal(l.s, *raw)
	if err != nil || plain == *raw { // it was replaced by a corrected line
		return err
	}
	var content sealedRow
	if json.Unmarshal([]byte(plain), &content) != nil || *fields != "" && json.Unmarshal([]byte(*fields), &content.Fields) != nil {
		return pgerr.New(pgerr.DataException, "an encrypted row of the error table is invalid")
	}
	if *raw, *message = content.Raw, content.Message; content.Fields == nil {
		return nil
	}
	data, err := json.Marshal(content.Fields)
	*fields = string(data)
	return err
}
