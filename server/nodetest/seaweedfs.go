package nodetest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// The keys of the store that StartS3 starts.
const S3AccessKey, S3SecretKey = "tester", "hidden-key"

// StartS3 starts SeaweedFS with an empty bucket named "bucket". Its S3 endpoint is http://Address.
func StartS3(t testing.TB) *Daemon {
	d := StartDaemon(t, func(port, directory string) []string {
		config := filepath.Join(directory, "s3.json")
		Must(t, os.WriteFile(config, fmt.Appendf(nil, `{"identities": [{"name": "tester", "actions": ["Admin"],
			"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, S3AccessKey, S3SecretKey), 0o600))
		command := []string{"weed", "-logdir=" + directory, "server", "-dir=" + directory, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
			"-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=50", "-s3", "-s3.config=" + config, "-s3.port=" + port,
			"-s3.port.iceberg=0"}
		for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			Must(t, err)
			defer listener.Close()
			command = append(command, fmt.Sprintf("-%s=%d", flag, listener.Addr().(*net.TCPAddr).Port))
		}
		return command
	})
	create := []string{"-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", S3AccessKey + ":" + S3SecretKey, "-X", "PUT",
		"-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "http://" + d.Address + "/bucket"}
	for end := time.Now().Add(patience); exec.Command("curl", create...).Run() != nil; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("could not create the bucket")
		}
	}
	return d
}
