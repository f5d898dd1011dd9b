package pipeline

import "datapunk/ext"

var failing = ext.HealthQuery(extension, "pipeline", "datapunk.pipelines has the error.",
	`SELECT name, owner::oid, 'is failing' FROM datapunk_pipeline.pipelines WHERE failures > 0 AND NOT paused AND installation = $1 ORDER BY 1`)

func health(s ext.Session) (list []ext.Problem, err error) {
	for _, check := range []func(ext.Session) ([]ext.Problem, error){failing, rejectedRows, missedRows} {
		found, err := check(s)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}
