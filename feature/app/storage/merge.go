package storage

import (
	"datapunk/ext"
	"datapunk/feature/internal/mergehook"
)

func init() {
	mergehook.Register(mergehook.Hook{Extension: extension, Anchor: "chunks", Dangling: incompleteObjects})
}

// incompleteObjects lists the uploaded objects that lack content, as when one side has deleted a file that the other has renamed.
func incompleteObjects(s ext.Session, schema string) (objects []string, err error) {
	if schema != "storage" {
		return nil, nil
	}
	err = withAdmin(s, func(s adminSession) error {
		rows, _, err := s.run(`SELECT o.id FROM storage.objects o LEFT JOIN storage.contents c ON c.object_id = o.id
			WHERE CASE WHEN c.id IS NULL THEN o.version IS NOT NULL
				ELSE (SELECT count(*) FROM storage.chunks WHERE content_id = c.source) <> (c.size + $1 - 1) / $1 END`, chunkSize)
		for _, row := range rows {
			objects = append(objects, "object "+row.Text(0))
		}
		return err
	})
	return objects, err
}
