package pipeline

import (
	"encoding/json"

	"datapunk/ext"
	"datapunk/ingest/format"
)

// batchTypes returns the columns that the transform has seen in earlier files.
func (x *fileSource) batchTypes(s ext.Session) (columns []format.Column, err error) {
	if x.Transform == "" {
		return nil, nil
	}
	rows, err := ext.SystemIfInstalled(s, extension, "SELECT t.* FROM datapunk_pipeline.pipelines, jsonb_each_text(batch_types) t WHERE id = $1", x.id)
	for _, r := range rows {
		if t, mod, dropped := s.Env().Names.ParseType(r.Text(1)); dropped == nil {
			columns = append(columns, format.Column{Name: r.Text(0), Type: t, Mod: mod})
		}
	}
	return columns, err
}

func (x *fileSource) saveBatchTypes(s ext.Session, types map[string]string) error {
	if len(types) == 0 {
		return nil
	}
	text, err := json.Marshal(types)
	if err == nil {
		_, err = ext.SystemIfInstalled(s, extension, `UPDATE datapunk_pipeline.pipelines SET batch_types = coalesce(batch_types, '{}') || $2::jsonb
			WHERE id = $1 AND (batch_types @> $2::jsonb) IS NOT TRUE`, x.id, string(text))
	}
	return err
}
