package mlflow

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	_ "datapunk/feature/ml/pgml"
	"datapunk/internal/testsize"
	"datapunk/internal/textutil"
	"datapunk/server/nodetest"
)

type client struct {
	t             *testing.T
	address, role string
}

// want checks that the status and body of a response contain a text.
func (c client) want(endpoint, body, part string) {
	c.t.Helper()
	method, path, _ := strings.Cut(endpoint, " ")
	r, err := http.NewRequest(method, "http://"+c.address+"/api/2.0/mlflow"+path, strings.NewReader(body))
	nodetest.Must(c.t, err)
	r.SetBasicAuth(c.role, "secret")
	response, err := http.DefaultClient.Do(r)
	nodetest.Must(c.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	nodetest.Must(c.t, err)
	if got := response.Status + " " + string(text); !strings.Contains(got, part) {
		c.t.Errorf("%s: got %.400s, want %.100s", endpoint, got, part)
	}
}

const ok, missing = "200 OK", "RESOURCE_DOES_NOT_EXIST"

// start returns two users, and a run of the first in experiment 1.
func start(t *testing.T) (n *nodetest.Node, owner, other client, run string) {
	n = nodetest.Start(t, "datapunk.http_rate_limit=10000", maxObjects+"=2", maxMetricValues+"=2", maxArtifactSpace+"=3")
	owner, other = client{t, n.Address, "one"}, client{t, n.Address, "two"}
	n.Run("CREATE ROLE one LOGIN PASSWORD 'secret'; CREATE ROLE two LOGIN PASSWORD 'secret'; CREATE ROLE team ROLE one, two")
	owner.want("GET /experiments/search", "", "CREATE EXTENSION")
	n.Run("CREATE EXTENSION mlflow")
	owner.want("GET /experiments/search", "", "PERMISSION_DENIED")
	n.Run("GRANT USAGE ON SCHEMA mlflow TO team")
	owner.want("POST /experiments/create", `{"name": "e"}`, `"experiment_id":"1"`)
	owner.want("POST /runs/create", `{"experiment_id": "1"}`, "RUNNING")
	return n, owner, other, n.Run("SELECT run_id FROM mlflow.runs")
}

func TestTracking(t *testing.T) {
	n, owner, other, run := start(t)
	of := `{"run_id": "` + run + `", `
	for range 2 {
		owner.want("POST /runs/log-metric", of+`"key": "it's", "value": 0.5}`, ok)
	}
	owner.want("POST /runs/log-batch", of+`"params": [{"key": "p"}], "metrics": [{"key": "a", "value": 1}, {"key": "b", "value": 1}]}`, maxMetricValues)
	n.Want("SELECT params, metric_count FROM mlflow.runs", "{}|1")
	owner.want("POST /runs/search", `{"experiment_ids": [1], "filter": "metrics.\"it's\" < 1"}`, run)
	owner.want("POST /runs/search", `{"filter": "tags.a = 'b' OR true"}`, "invalid filter")
	for _, rest := range []string{`"key": "a", "value": "x"}`, `"key": "\u0000", "value": 1}`, `"value": 1}`, `"step": []}`, ""} {
		owner.want("POST /runs/log-metric", of+rest, "INVALID_PARAMETER_VALUE")
	}
	owner.want("POST /traces", "{}", "not supported")
	owner.want("POST /runs/create", `{"experiment_id": 1}`, ok)
	owner.want("POST /runs/create", `{"experiment_id": 1}`, maxObjects)

	file, content := "-artifacts/artifacts/1/"+run+"/artifacts/f", strings.Repeat("0123456789abcdef", 1<<17)
	owner.want("PUT "+file, content, ok)
	owner.want("PUT "+file, content+content, maxArtifactSpace)
	owner.want("GET "+file, "", content)
	owner.want("GET /artifacts/list?run_id="+run, "", `"file_size":2097152`)
	for _, endpoint := range []string{"GET " + file, "PUT " + file, "DELETE " + file, "GET /runs/get", "POST /runs/delete", "POST /runs/set-tag"} {
		other.want(endpoint, of+`"key": "k"}`, missing)
	}
	const contents = "SELECT FROM mlflow.metrics UNION ALL SELECT FROM mlflow.latest_metrics UNION ALL SELECT FROM mlflow.artifact_parts"
	n.As("two").Want("SELECT EXISTS ("+contents+")", "f")
	n.As("two").Fails("SELECT mlflow.transfer_experiment('e', 'team')", "does not exist")
	n.As("one").Fails("SELECT mlflow.transfer_experiment('e', 'two')", "42501")
	n.As("one").Run("SELECT mlflow.transfer_experiment('e', 'team')")
	other.want("POST /runs/delete", of+`"key": "k"}`, ok)
	n.Want("SELECT mlflow.gc(); SELECT EXISTS ("+contents+"), count(*) FROM mlflow.runs", "f|1")
}

func TestRegistry(t *testing.T) {
	testsize.Slow(t)
	n, owner, other, run := start(t)
	file, err := os.ReadFile("../pgml/importer/testdata/lightgbm.txt")
	nodetest.Must(t, err)
	upload := "PUT -artifacts/artifacts/1/" + run + "/artifacts/m/"
	owner.want(upload+"MLmodel", "flavors: {lightgbm: {data: model.lgb}}", ok)
	owner.want(upload+"model.lgb", string(file), ok)
	body := `{"name": "m", "source": "runs:/` + run + `/m", "version": "1", "alias": "best", "stage": "staging"}`
	owner.want("POST /registered-models/create", body, ok)
	for _, endpoint := range []string{"POST /model-versions/create", "POST /registered-models/alias", "POST /model-versions/transition-stage", "GET /registered-models/get"} {
		other.want(endpoint, body, missing)
		owner.want(endpoint, body, ok)
	}
	n.Run("CREATE EXTENSION pgml; GRANT CREATE ON SCHEMA public TO team")
	n.As("one").Want("SELECT mlflow.import_model('p', 'models:/m' || unnest('{@best,/1,/Staging}'::text[]))", "1", "2", "3")
	n.As("two").Fails("SELECT mlflow.import_model('q', 'models:/m@best')", "does not exist")
	owner.want("DELETE /model-versions/delete", body, ok)
	n.Want("SELECT alias FROM mlflow.model_aliases")
}

// FuzzFilter checks that a client's text reaches a query only as a parameter.
func FuzzFilter(f *testing.F) {
	f.Add("tags.`§` LIKE '§''' and run_id not in ('§', \"b\") AND metrics.a>=-1e3 and params.b is null")
	f.Add(`metrics."§" desc`)
	f.Fuzz(func(t *testing.T, text string) {
		s := &search{entity: runs}
		s.addFilter(text)
		s.addSortKey(json.RawMessage(textutil.JSON(text)))
		if sql := strings.Join(append(s.conditions, s.sortKeys...), " "); strings.ContainsAny(sql, "§;`") {
			t.Fatal(sql)
		}
	})
}

func TestConflicts(t *testing.T) {
	testsize.Slow(t)
	n, owner, _, run := start(t)
	ids := `{"experiment_id": "1", "run_id": "` + run + `"`
	owner.want("POST /experiments/create", `{"name": "Default (two)"}`, "reserved")
	owner.want("POST /experiments/update", ids+`, "new_name": "Default (two)"}`, "reserved")
	owner.want("POST /experiments/set-experiment-tag", `{"experiment_id": "0", "key": "k"}`, ok)
	owner.want("POST /registered-models/create", `{"name": "m/1"}`, "cannot contain")
	owner.want("POST /runs/log-batch", ids+`, "params": [{"key": "p", "value": "1"}, {"key": "p", "value": "2"}]}`, "two values")
	owner.want("PUT -artifacts/artifacts/1/a/b", "x", ok)
	owner.want("PUT -artifacts/artifacts/1/a", "x", "conflicts")
	owner.want("PUT -artifacts/artifacts/1/a/b/c/d", "x", "conflicts")
	owner.want("POST /runs/delete", ids+"}", ok)
	owner.want("POST /experiments/restore", ids+"}", ok)
	n.Want("SELECT lifecycle_stage FROM mlflow.runs", deleted)
	owner.want("POST /experiments/delete", ids+"}", ok)
	owner.want("POST /runs/restore", ids+"}", "experiment is deleted")
}
