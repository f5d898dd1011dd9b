package mlflow

import (
	"cmp"
	"encoding/json"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// handler returns the response, or nil for an empty one.
type handler func(*request) (object, error)

var endpoints = sync.OnceValue(func() map[string]handler {
	return map[string]handler{
		"POST experiments/create":                createExperiment,
		"GET experiments/get":                    orDefault(experiments.get),
		"GET experiments/get-by-name":            getExperimentByName,
		"GET experiments/search":                 searchExperiments,
		"POST experiments/search":                searchExperiments,
		"POST experiments/update":                experiments.change(experiments.rename((*request).checkExperimentName)),
		"POST experiments/delete":                setExperimentLifecycle(deleted),
		"POST experiments/restore":               setExperimentLifecycle(active),
		"POST experiments/set-experiment-tag":    orDefault(experiments.change(experiments.setTags)),
		"POST experiments/delete-experiment-tag": orDefault(experiments.change(experiments.deleteTag)),

		"POST runs/create":        createRun,
		"GET runs/get":            runs.get,
		"POST runs/search":        searchRuns,
		"POST runs/update":        then(runs.change(updateRun), getRunInfo),
		"POST runs/delete":        runs.setLifecycle(deleted),
		"POST runs/restore":       restoreRun,
		"POST runs/set-tag":       runs.change(setRunTags),
		"POST runs/delete-tag":    runs.change(runs.deleteTag),
		"POST runs/log-parameter": runs.change(runs.logParams),
		"POST runs/log-metric":    runs.change(logMetric),
		"POST runs/log-batch":     runs.change(runs.logParams, setRunTags, logMetrics),
		"POST runs/log-inputs":    runs.change(logInputs),
		"POST runs/outputs":       runs.change(logOutputs),
		"GET metrics/get-history": getMetricHistory,

		"GET artifacts":      listArtifacts,
		"DELETE artifacts":   deleteArtifacts,
		"GET artifacts/list": listRunArtifacts,

		"POST logged-models":            createLoggedModel,
		"POST logged-models/search":     searchLoggedModels,
		"GET logged-models/*":           loggedModels.get,
		"PATCH logged-models/*":         then(loggedModels.change(finalizeLoggedModel), loggedModels.get),
		"DELETE logged-models/*":        loggedModels.setLifecycle(deleted),
		"POST logged-models/*/params":   loggedModels.change(loggedModels.logParams),
		"PATCH logged-models/*/tags":    then(loggedModels.change(loggedModels.setTags), loggedModels.get),
		"DELETE logged-models/*/tags/*": loggedModels.change(loggedModels.deleteTag),

		"POST registered-models/create":              then(createRegisteredModel, registeredModels.get),
		"GET registered-models/get":                  registeredModels.get,
		"GET registered-models/search":               registeredModels.searchAll,
		"POST registered-models/rename":              then(registeredModels.change(registeredModels.rename((*request).checkModelName), renameVersions), registeredModels.get),
		"PATCH registered-models/update":             then(registeredModels.change(registeredModels.describe), registeredModels.get),
		"DELETE registered-models/delete":            registeredModels.change(deleteRegisteredModel),
		"POST registered-models/set-tag":             registeredModels.change(registeredModels.setTags),
		"DELETE registered-models/delete-tag":        registeredModels.change(registeredModels.deleteTag),
		"GET registered-models/get-latest-versions":  getLatestVersions,
		"POST registered-models/get-latest-versions": getLatestVersions,
		"GET registered-models/alias":                getVersionByAlias,
		"POST registered-models/alias":               changeVersion(setAlias),
		"DELETE registered-models/alias":             registeredModels.change(deleteAlias),

		"POST model-versions/create":           then(registeredModels.change(createVersion), versions.get),
		"GET model-versions/get":               versions.get,
		"GET model-versions/get-download-uri":  getDownloadURI,
		"GET model-versions/search":            versions.searchAll,
		"PATCH model-versions/update":          then(changeVersion(versions.describe), versions.get),
		"POST model-versions/transition-stage": then(changeVersion(transitionStage), versions.get),
		"DELETE model-versions/delete":         changeVersion(deleteVersion),
		"POST model-versions/set-tag":          changeVersion(versions.setTags),
		"DELETE model-versions/delete-tag":     changeVersion(versions.deleteTag),
	}
})

// then runs two handlers, and responds as the second does.
func then(first, second handler) handler {
	return func(r *request) (object, error) {
		if _, err := first(r); err != nil {
			return nil, err
		}
		return second(r)
	}
}

// dispatch implements mlflow.request.
func dispatch(s ext.Session, args ext.Row) (any, error) {
	r := &request{session: s}
	malformed := json.Unmarshal([]byte(args.Text(1)), r)
	parts := strings.SplitN(args.Text(0), "/", 4)
	if len(parts) > 1 && strings.HasSuffix(parts[0], " logged-models") && parts[1] != "search" {
		if r.ModelID, parts[1] = parts[1], "*"; len(parts) == 4 {
			r.Key, parts[3] = parts[3], "*"
		}
	}
	handle := endpoints()[strings.Join(parts, "/")]
	if handle == nil {
		return nil, pgerr.Unsupported("MLflow endpoint %.200q", args.Text(0))
	}
	if malformed != nil {
		return nil, invalid("malformed request: %v", malformed)
	}
	r.RunID = cmp.Or(r.RunID, r.RunUUID)
	response, err := handle(r)
	if response == nil {
		return "{}", err
	}
	return textutil.JSON(response), err
}
