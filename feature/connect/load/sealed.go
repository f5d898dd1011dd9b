package load

import (
	"cmp"
	"encoding/json"
	"slices"

	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/types/jsonb"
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
func (l *Loader) seal(sealer secret.Sealer, row *errorRow, cause *pgerr.Error) error {
	content, fields := sealedRow{Raw: row.raw, Message: row.message, Detail: row.detail}, row.fields
	if fields != nil {
		if err := json.Unmarshal(jsonb.AppendText(nil, fields), &content.Fields); err != nil {
			return err
		}
	}
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	row.fields, row.detail, row.sealed = nil, "", true
	if class := cause.Code[:2]; class != "23" && class != "01" {
		row.message = "the message is encrypted in column raw"
	} else if l.Transform == "" && content.Fields != nil {
		row.fields = jsonb.NewObject(slices.DeleteFunc(jsonb.Pairs(fields), func(p jsonb.Pair) bool {
			n, _ := l.Target.Column(p.Key)
			return n == 0 || sealer.Encrypts(p.Key)
		}))
	}
	row.raw, err = sealer.Seal(string(data))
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
