package cli

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestEvidenceBundle(t *testing.T) {
	testsize.Slow(t)
	n, directory := nodetest.Start(t), t.TempDir()
	n.Run("CREATE ROLE auditor LOGIN; GRANT EXECUTE ON FUNCTION datapunk.compliance_evidence TO auditor")
	export := "export ./e.zip --key ./a --url " + n.URL("auditor", "postgres") + " --framework "
	for _, c := range [][2]string{{"keygen ./a"}, {"keygen ./b"}, {"keygen ./a", "exists"}, {export + "iso", "unknown framework"},
		{export + "soc2 --from 2020-01-01"}, {export + "soc2", "exists"}, {"verify --key ./a.pub ./e.zip"}, {"verify ./e.zip", "usage"},
		{"verify ./e.zip --key ./b.pub", "signature is invalid"}, {"verify ./e.zip --key ./a", "not an Ed25519 public key"}} {
		got := nodetest.Describe(dispatch(strings.Fields("compliance " + strings.ReplaceAll(c[0], "./", directory+"/"))))
		if (got == "") != (c[1] == "") || !strings.Contains(got, c[1]) {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}
