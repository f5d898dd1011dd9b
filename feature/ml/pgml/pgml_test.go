package pgml

import (
	"testing"

	"datapunk/server/nodetest"
)

func TestDeployments(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION pgml; CREATE ROLE app LOGIN; INSERT INTO pgml.projects (name, task, owner) VALUES ('p', 'regression', 'postgres');
		INSERT INTO pgml.models (project_id, num_features, algorithm, hyperparams, search_params, search_args, score, digest)
		SELECT 1, 1, 'linear', '{}', '{}', '{}', unnest('{0.5,0.9,0.7}'::float8[]), ''`)
	app := n.As("app")
	const deployed = "SELECT id FROM pgml.deployed_models"
	n.Fails("SELECT pgml.deploy('p', 'rollback')", "has no model")
	n.Want("SELECT pgml.deploy('p', 'best_score');"+deployed, "2")
	app.Want("SELECT name FROM pgml.projects")
	n.Run("SELECT pgml.grant_project('p', 'public')")
	app.Want("SELECT name, (SELECT count(*) FROM pgml.models) FROM pgml.projects", "p|0")
	app.Fails("SELECT pgml.deploy(1)", "42501")
	n.Run("SELECT pgml.grant_project('p', 'app', 'manage')")
	app.Want("BEGIN; SELECT pgml.deploy('p', 'most_recent');"+deployed, "3")
	n.Want(deployed, "2")
	app.Want("COMMIT; SELECT pgml.deploy('p', 'rollback');"+deployed, "2")
	app.Fails("SELECT pgml.drop_model(2)", "is deployed")
	app.Fails("SELECT pgml.drop_project('p')", "42501")
	n.Want("SELECT pgml.drop_project('p'); SELECT count(*) FROM pgml.deployments", "0")
}

func TestUnsupported(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION pgml")
	n.Fails("SELECT * FROM pgml.load_dataset('digits')", "pgml.load_dataset is not supported")
	for _, call := range []string{"train_joint('p', y_column_name => ARRAY['a', 'b'])", "tune('p')", "generate('p', 'x')", "norm_l2(ARRAY[1])"} {
		n.Fails("SELECT pgml."+call, "0A000")
	}
}
