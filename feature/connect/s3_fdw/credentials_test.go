package s3_fdw_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"

	"datapunk/server/nodetest"
)

var signer = regexp.MustCompile(`Credential=([^/]*)|$`)

func TestCredentials(t *testing.T) {
	var issued atomic.Int32
	// STS, and a bucket whose objects have the key that signed the request. It takes the first temporary key for expired.
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch key := signer.FindStringSubmatch(r.Header.Get("Authorization"))[1]; {
		case r.PostFormValue("Action") == "AssumeRole":
			fmt.Fprintf(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
				<AccessKeyId>%s-%s-%d</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration>
				</Credentials></AssumeRoleResult></AssumeRoleResponse>`, key, r.PostFormValue("RoleArn"), issued.Add(1))
		case key == "ann-reader-1":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, "<Error><Code>ExpiredToken</Code></Error>")
		default:
			fmt.Fprintf(w, `{"key": "(%s)"}`, key)
		}
	}))
	defer mock.Close()
	profiles := filepath.Join(t.TempDir(), "credentials")
	nodetest.Must(t, os.WriteFile(profiles, []byte("[p]\naws_access_key_id = node\naws_secret_access_key = s\n"), 0o600))
	for name, value := range map[string]string{"AWS_SHARED_CREDENTIALS_FILE": profiles, "AWS_CONFIG_FILE": profiles, "AWS_PROFILE": "p",
		"AWS_ENDPOINT_URL_STS": mock.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.URL} {
		t.Setenv(name, value)
	}
	n := nodetest.Start(t, "datapunk.outbound_allow="+mock.Listener.Addr().String())
	n.Run(`CREATE EXTENSION s3_fdw; CREATE ROLE datapunk_outbound; CREATE ROLE ann LOGIN IN ROLE datapunk_outbound;
		CREATE SERVER lake FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint '` + mock.URL + `'); GRANT USAGE ON FOREIGN SERVER lake TO ann`)
	const query, alter = "SELECT key FROM read_json('s3://bucket/a.json')", "ALTER USER MAPPING FOR ann SERVER lake OPTIONS "
	ann := n.As("ann")
	n.Want(query, "()")
	ann.Fails("CREATE USER MAPPING FOR ann SERVER lake OPTIONS (credentials 'profile')", "superuser-only")
	ann.Fails("CREATE USER MAPPING FOR ann SERVER lake OPTIONS (role_arn 'reader')", "needs option")
	ann.Run("CREATE USER MAPPING FOR ann SERVER lake OPTIONS (role_arn 'reader', access_key_id 'ann', secret_access_key 's')")
	ann.Fails(query, "sts_endpoint")
	n.Run("ALTER SERVER lake OPTIONS (sts_endpoint '" + mock.URL + "')")
	ann.Want(query, "(ann-reader-2)")

	n.Run(alter + "(DROP access_key_id, DROP secret_access_key, ADD credentials 'profile')")
	ann.Want(query, "(node-reader-3)")
	ann.Fails(alter+"(DROP role_arn)", "superuser-only")
	n.Run(alter + "(DROP role_arn)")
	ann.Want(query, "(node)")
	n.Run("ALTER SERVER lake OWNER TO ann")
	ann.Fails(query, "cannot use the node's credentials")
	n.Run("ALTER SERVER lake OWNER TO postgres; GRANT USAGE ON FOREIGN SERVER lake TO ann; ALTER FOREIGN DATA WRAPPER s3_fdw NO VALIDATOR")
	ann.Fails(query, "cannot use the node's credentials")
}
