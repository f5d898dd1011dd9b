package mlflow

import (
	"net/url"
	"os"
	"testing"

	"datapunk/server/nodetest"
)

// TestFailover uploads through every node, kills the leader, and then downloads and predicts on every node.
func TestFailover(t *testing.T) {
	binary := os.Getenv("DATAPUNK")
	if binary == "" {
		t.Skip("run make mlflow")
	}
	file, err := os.ReadFile("../pgml/importer/testdata/forest.onnx")
	nodetest.Must(t, err)
	cluster := nodetest.StartCluster(t, binary)
	leader := nodetest.Connect(t, cluster.URL("postgres"))
	leader.Run(`CREATE EXTENSION mlflow; CREATE EXTENSION pgml; CREATE ROLE one SUPERUSER LOGIN PASSWORD 'secret';
		SELECT mlflow.request('POST experiments/create', '{"name": "e"}')`)
	clients := map[string]client{}
	for _, node := range cluster.Followers("postgres") {
		address, err := url.Parse(node)
		nodetest.Must(t, err)
		clients[node] = client{t, address.Host, "one"}
		clients[node].want("PUT -artifacts/artifacts/1/f", string(file), ok)
	}
	const predict = "SELECT pgml.predict_proba('p', (1, 2, 3))"
	expected := leader.Run("SELECT pgml.load_model('p', mlflow.read_artifact('1/f'));" + predict)
	cluster.Fail()
	for node, c := range clients {
		nodetest.Connect(t, node).Want(predict, expected)
		c.want("GET -artifacts/artifacts/1/f", "", string(file))
	}
}
